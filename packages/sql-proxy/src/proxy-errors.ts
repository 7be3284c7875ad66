/** The errors that the proxy gives in a server's place. They have MariaDB's codes, by which drivers decide what to do. */
import { ServerError } from './protocol/packets.ts';

/** Applications and frameworks repeat a transaction after this code, which is that of a deadlock. */
export const ROLLED_BACK = new ServerError(
  1213,
  '40001',
  'Deadlock found or the primary has changed, so the transaction was rolled back; try restarting transaction',
);

export const INTERRUPTED = new ServerError(1317, '70100', 'Query execution was interrupted');

export const SERVER_LACKS_TLS = new ServerError(
  1043,
  '08S01',
  'The database server offers no TLS. See: holdfast status',
);

export function noPrimary(waited: number, problem: string): ServerError {
  const seconds = Math.round(waited / 100) / 10;
  return new ServerError(
    1047,
    '08S01',
    `The database has had no primary for ${seconds} s: ${problem}. See: holdfast status`,
  );
}

export function tooManyWaiting(count: number): ServerError {
  return new ServerError(
    1040,
    '08004',
    `Too many connections: ${count} already wait for the database's primary. See: holdfast status`,
  );
}

export function unknownThread(id: number): ServerError {
  return new ServerError(1094, 'HY000', `Unknown thread id: ${id}`);
}

export function notOwner(id: number): ServerError {
  return new ServerError(1095, 'HY000', `You are not owner of thread ${id}`);
}

export function accessDenied(user: string): ServerError {
  const name = `'${user.slice(0, 128)}'@'localhost'`;
  return new ServerError(1045, '28000', `Access denied for user ${name} (using password: YES)`);
}

export function unsupported(capability: string): ServerError {
  const advice = 'Turn it off in the driver, or set databaseProxy: false for the service';
  return new ServerError(1235, '42000', `Holdfast's SQL proxy doesn't support ${capability}. ${advice}`);
}

export function tooManyStatements(held: number): ServerError {
  const problem = `Can't create more than max_prepared_stmt_count statements: the service has used up its share with ${held}`;
  return new ServerError(1461, '42000', `${problem}. Close some, or raise the limit in database.settings`);
}

/** The session would not be the same any more, so its connection is closed. The message says why. */
export class CannotContinue extends Error {}
