/** What a member tells the others about its data, so that they can decide whose data is the newest. Pure. */

/** The history of data that is that of a Galera cluster. */
export const GALERA = 'galera';

export interface DataReport {
  readonly hasData: boolean;
  /** The database that the data belongs to. Undefined when it was last used by a single server, or there is none. */
  readonly history?: string | undefined;
  /** The last epoch of the lease in which this data was in use. Data of a release without stamps has none. */
  readonly epoch?: number | undefined;
  /** How far the data goes: a GTID, or `UUID:SEQNO` on Galera. Undefined until that is known, and null when it cannot be known. */
  readonly position?: string | null | undefined;
  /** Why the data is corrupt. */
  readonly damage?: string | undefined;
  /** It has received transactions that it can no longer apply, and may have acknowledged them. */
  readonly lacksRelayLog?: boolean | undefined;
  /** Its server has run since it was the primary, so its volume cannot have been changed. */
  readonly hasAll?: boolean | undefined;
  /** Why the platform's record of the database does not describe this data. */
  readonly recordMismatch?: string | undefined;
}

/** A member, with its report. That is undefined when its agent does not respond. */
export interface Reported {
  readonly id: string;
  readonly data: DataReport | undefined;
}

/** Nobody can prove who has the newest data. `awaited` is set when that may change, once members respond or have started. */
export interface Undecided {
  readonly kind: 'ask';
  readonly why: string;
  readonly awaited?: 'unresponsive' | 'starting';
}

/** Undefined when all of these members have reported how far their data goes. */
export function awaiting(needed: readonly Reported[]): Undecided | undefined {
  const missing = needed.filter(({ data }) => data?.position === undefined);
  if (missing.length === 0) return undefined;
  const awaited = missing.some(({ data }) => data === undefined) ? 'unresponsive' : 'starting';
  return { kind: 'ask', why: `${missing.map(({ id }) => id).join(', ')} may have later writes`, awaited };
}

const STOPPED = 'Holdfast has stopped, because it cannot prove which server has every acknowledged write';
const WAITS = 'Holdfast waits, because it cannot prove yet which server has every acknowledged write';

/** Whether this is a `blockedText` that waiting will not change. */
export function needsOperator(problem: string | null | undefined): boolean {
  return problem?.startsWith(STOPPED) === true;
}

/** Names the reason, every member's position and the command that continues. */
export function blockedText(
  { why, awaited }: Undecided,
  members: readonly Reported[],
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

/** A Galera position shows its cluster by itself. */
function isForeign(data: DataReport, history: string | null): boolean {
  return history !== null && data.history !== history && data.history !== GALERA;
}

function positionOf({ position }: DataReport): string {
  if (position === undefined) return 'starting';
  if (position === null) return 'no position';
  return position === '' ? 'no transactions' : position;
}
