/** Where a statement of a service with `spreadReads` has run: on a replica, or for one of these reasons on the primary. Pure. */

/** Reports carry the keys, so they are only ever added. */
export const REASONS = {
  write: 'it is no plain SELECT',
  several: 'it is sent together with other statements',
  long: 'it is very long, or uses a cursor',
  locks: 'it takes locks or stores its result',
  variable: 'it uses a variable',
  function: 'it calls a function that may depend on its server or session',
  catalog: "it reads the server's own tables",
  tableless: 'it reads no table',
  encoding: 'its strings depend on the character set or the SQL mode',
  table: 'it reads a view that may depend on its server or session, a sequence, or a table without InnoDB',
  code: 'a function or trigger of the schema may leave state in any session',
  state: 'its session may have a lock, a temporary table or other state that cannot move',
  settings: "its session's settings do not hold on a replica",
  transaction: 'its transaction may write',
  untried: 'read-only transactions that begin like its own are new, or have needed the primary',
  idle: 'the primary is not busy',
  share: 'the replicas are busier than the primary',
  unavailable: 'no replica is available and current',
  refused: 'the replica has refused it',
} as const;

export type Reason = keyof typeof REASONS;
export type Place = Reason | 'replica';
