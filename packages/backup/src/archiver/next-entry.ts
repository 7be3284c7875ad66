/** Decides when the next entry is due, and what goes into it. Pure. */
import { defined } from '@holdfast/base';
import { haveSettingsChanged, BINLOG_MAGIC, sequenceOf } from '@holdfast/mariadb-ha/backup';
import type { Entry } from '../archive/archive.ts';
import type { EntryHeader } from '../archive/format.ts';
import type { Followed, FollowedBatch, NewSegment } from './log-follower.ts';

/** The time between two entries while the application writes, and while it is idle, in ms. */
export const BUSY_INTERVAL = 400;
export const IDLE_INTERVAL = 55_000;
/** The longest time between two entries with `backup.site`, in ms. */
export const SITE_INTERVAL = 3_000;
/** A longer time between two entries is downtime, in ms. */
const MAX_INTERVAL = 2 * IDLE_INTERVAL;
const MAX_ENTRY_BYTES = 4 * 1024 ** 2;

export interface EntryInput extends Pick<EntryHeader, 'token' | 'clock' | 'site'> {
  /** Undefined for an empty archive. */
  readonly head: Entry | undefined;
  /** What has been read and is not archived yet. */
  readonly pending: readonly Followed[];
  /** Nothing else has committed before this time. */
  readonly completeUntil: number;
  readonly writer: string;
  readonly state: string | undefined;
  readonly volumes?: EntryHeader['volumes'];
}

export function isIdle(pending: readonly Followed[]): boolean {
  return pending.every((item) => item.kind === 'batch' && item.isIdle);
}

/**
 * Returns how long after the last entry the pending writes are due, in ms. `backup.interval` delays only ordinary writes, so it holds
 * up neither the reader of the binary log nor the base backup that a schema change needs.
 */
export function dueAfter(pending: readonly Followed[], interval: number = BUSY_INTERVAL): number {
  const bytes = pending.reduce((sum, item) => sum + (item.kind === 'batch' ? item.size : 0), 0);
  const isUrgent = pending.some(
    (item) => item.kind !== 'batch' || item.isSuspect || item.dependent !== undefined,
  );
  return isUrgent || bytes >= MAX_ENTRY_BYTES ? BUSY_INTERVAL : interval;
}

/** @returns undefined if an empty archive has nothing to begin with */
export function nextEntry({
  head,
  pending,
  completeUntil,
  writer,
  state,
  token,
  clock,
  volumes,
  site,
}: EntryInput): { readonly header: EntryHeader; readonly items: readonly Followed[] } | undefined {
  const [first] = pending;
  const number = (head?.number ?? 0) + 1;
  const common = {
    number,
    previous: head?.digest ?? '',
    writer,
    token,
    clock,
    state: state ?? head?.state,
    volumes,
    ...defined({ site }),
  };
  if (first?.kind === 'segment') return beginning(head, common, first);
  return head && continuing(head, common, { pending, completeUntil });
}

type Common = Pick<EntryHeader, 'number' | 'previous' | 'writer' | 'token' | 'clock' | 'state'>;

function beginning(
  head: Entry | undefined,
  common: Common,
  first: NewSegment,
): NonNullable<ReturnType<typeof nextEntry>> {
  const { kind: _, ...begin } = first;
  const { number } = common;
  const totals = totalsOf(head, number, begin.time, []);
  return {
    header: { ...common, segment: number, ...begin, totals, settings: head?.settings },
    items: [first],
  };
}

function continuing(
  head: Entry,
  common: Common,
  { pending, completeUntil }: Pick<EntryInput, 'pending' | 'completeUntil'>,
): NonNullable<ReturnType<typeof nextEntry>> {
  const items = leadingBatches(pending);
  const { position, time } = items.at(-1) ?? head;
  const until = Math.max(time, head.time, items.length === pending.length ? completeUntil : 0);
  const totals = totalsOf(head, common.number, until, items);
  const header = {
    ...common,
    segment: head.segment,
    position,
    time: until,
    totals,
    ...originOf(head, items),
  };
  if (items[0] === undefined) return { header, items };
  const bytes = items.reduce((sum, { size }) => sum + size, logStart(items[0]).length);
  const marks = items.map((item): [number, number] => [item.time, sequenceOf(item.position.gtid)]);
  return { header: { ...header, log: { bytes, marks }, untimed: untimedPeriod(items) }, items };
}

function originOf(head: Entry, items: readonly FollowedBatch[]): Pick<EntryHeader, 'server' | 'settings'> {
  return { server: items.at(-1)?.server.id ?? head.server, settings: settingsOf(items) ?? head.settings };
}

function settingsOf(items: readonly FollowedBatch[]): EntryHeader['settings'] {
  return items.find(({ settings }) => settings !== undefined)?.settings;
}

function untimedPeriod(items: readonly FollowedBatch[]): EntryHeader['untimed'] {
  const untimed = items.filter(({ earliest }) => earliest !== undefined);
  const since = untimed[0]?.earliest;
  const until = untimed.at(-1)?.time;
  return since === undefined || until === undefined ? undefined : [since, until];
}

/** Entries of Holdfast 0.3 have no totals, so any of those may have an erasure. */
function totalsOf(
  head: Entry | undefined,
  number: number,
  time: number,
  items: readonly FollowedBatch[],
): EntryHeader['totals'] {
  const { writes, migrations, downtime, erased } = head?.totals ?? {
    writes: 0,
    migrations: 0,
    downtime: 0,
    erased: number - 1,
  };
  const pause = time - (head?.time ?? time);
  return {
    writes: items.reduce((sum, item) => sum + item.writes, writes),
    migrations: items.reduce((sum, item) => sum + item.migrations, migrations),
    downtime: downtime + (pause > MAX_INTERVAL ? pause : 0),
    erased: items.some((item) => !item.isIdle && item.erasures !== 0) ? number : erased,
    ...suspicionOf(head, number, items),
  };
}

/** Earlier releases did not check whether a replay of their statements is exact, so all of their entries count as suspect. */
function suspicionOf(
  head: Entry | undefined,
  entry: number,
  items: readonly FollowedBatch[],
): Pick<NonNullable<EntryHeader['totals']>, 'suspect' | 'dependent'> {
  const { suspect = entry - 1, dependent } = head?.totals ?? {};
  const { time = 0, dependent: table } = items.findLast((item) => item.dependent !== undefined) ?? {};
  const isSuspect =
    items.some((item) => item.isSuspect) || haveSettingsChanged(head?.settings, settingsOf(items));
  return {
    suspect: isSuspect ? entry : suspect,
    dependent: table === undefined ? dependent : { entry, time, table },
  };
}

/** An entry is one valid binary log, so its batches have the same format. They have the same settings too. */
function leadingBatches(pending: readonly Followed[]): FollowedBatch[] {
  const batches: FollowedBatch[] = [];
  let size = 0;
  for (const item of pending) {
    if (item.kind !== 'batch' || size >= MAX_ENTRY_BYTES || item.format !== (batches[0] ?? item).format)
      break;
    if (haveSettingsChanged(settingsOf(batches), item.settings)) break;
    batches.push(item);
    size += item.size;
  }
  return batches;
}

/** Returns what a binary log has before its first transaction. */
export function logStart({ format }: FollowedBatch): Buffer {
  return Buffer.concat([BINLOG_MAGIC, Buffer.from(format, 'base64')]);
}
