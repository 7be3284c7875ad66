/** The report that a member gives about its data, from which the members decide whose data is newest. Pure. */

/** The value of `history` for data that belongs to a Galera cluster. */
export const GALERA = 'galera';

export interface DataReport {
  readonly hasData: boolean;
  /** The database that the data belongs to. Undefined if there is no data, or a single server used it last. */
  readonly history?: string | undefined;
  /** The last lease epoch in which this data was in use. Data from a release that predates stamps has none. */
  readonly epoch?: number | undefined;
  /** A GTID, or `UUID:SEQNO` on Galera. It is undefined until it is known, and null if it cannot be determined. */
  readonly position?: string | null | undefined;
  /** Why the data is corrupt. */
  readonly damage?: string | undefined;
  /** It has received transactions that it can no longer apply, and may have acknowledged them. */
  readonly lacksRelayLog?: boolean | undefined;
  /** Its server has run since it was the primary, so its volume cannot have been changed. */
  readonly hasAll?: boolean | undefined;
  /** Why this data does not match the platform's record of the database. */
  readonly recordMismatch?: string | undefined;
}

/** A member and its report, which is undefined if its agent does not respond. */
export interface MemberReport {
  readonly id: string;
  readonly data: DataReport | undefined;
}

/**
 * No member can prove that it has the newest data. `awaited` is set if that may change once members respond or finish
 * starting.
 */
export interface Undecided {
  readonly kind: 'ask';
  readonly why: string;
  readonly awaited?: 'unresponsive' | 'starting';
}

/** Returns what to wait for, or undefined if all of these members have reported their positions. */
export function awaiting(needed: readonly MemberReport[]): Undecided | undefined {
  const missing = needed.filter(({ data }) => data?.position === undefined);
  if (missing.length === 0) return undefined;
  const awaited = missing.some(({ data }) => data === undefined) ? 'unresponsive' : 'starting';
  return { kind: 'ask', why: `${missing.map(({ id }) => id).join(', ')} may have later writes`, awaited };
}

const STOPPED = 'Holdfast has stopped, because it cannot prove which server has every acknowledged write';
const WAITS = 'Holdfast waits, because it cannot prove yet which server has every acknowledged write';

/** Returns whether this is a `blockedText` that waiting will not resolve. */
export function needsOperator(problem: string | null | undefined): boolean {
  return problem?.startsWith(STOPPED) === true;
}

/** Builds the message with the reason, every member's position and the command to continue. */
export function blockedText(
  { why, awaited }: Undecided,
  members: readonly MemberReport[],
  history: string | null,
): string {
  const positions = members.map(({ id, data }) => `${id}: ${describe(data, history)}`).join('; ');
  return (
    `${awaited === undefined ? STOPPED : WAITS}: ${why}. Positions: ${positions}. ` +
    'Bring the missing server or volume back, or continue with the data of one server and give up what it lacks: ' +
    'holdfast database switchover --to ID'
  );
}

function describe(data: DataReport | undefined, history: string | null): string {
  if (data === undefined) return 'does not respond';
  if (!data.hasData) return 'empty';
  const notes = [
    positionOf(data),
    isForeign(data, history) && 'from another database',
    data.damage !== undefined && 'corrupt',
    data.lacksRelayLog === true && 'relay log incomplete',
  ];
  return notes.filter((note) => note !== false).join(', ');
}

/** A Galera position already contains its cluster's UUID, so it is never labelled as foreign. */
function isForeign(data: DataReport, history: string | null): boolean {
  return history !== null && data.history !== history && data.history !== GALERA;
}

function positionOf({ position }: DataReport): string {
  if (position === undefined) return 'starting';
  if (position === null) return 'no position';
  return position === '' ? 'no transactions' : position;
}
