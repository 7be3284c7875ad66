/**
 * The objects with which the primary role moves between sites. A release entry ends a site's turn, and a promotion entry begins the
 * next. Both are created only if their number is free, so at most one site can follow any entry.
 */
import * as z from 'zod';
import { OperationError, pollUntil, sha256 } from '@holdfast/base';
import { sequenceOf, SEQUENCES_PER_RESTORE, UNCERTAIN, type LogPosition } from '@holdfast/mariadb-ha/backup';
import { restoreName, type EntryHeader, type Point } from '../archive/format.ts';
import { requirePrimary } from '../restore/swap.ts';
import { nextEntry } from '../archiver/next-entry.ts';
import type { Work } from '../restore/work.ts';
import type { Entry, Archive } from '../archive/archive.ts';
import { newToken, authorOf, readClaim } from '../archive/writer-claim.ts';
import type { ArchiveTail } from './archive-tail.ts';
import { isAt, journalAt, parsePosition, positionAt } from './position.ts';
import { type Checked, checkedSchema } from './requests.ts';
import type { ApplicationState } from '../archive/application-state.ts';
import type { Installation } from '../installation.ts';
import { positionOn } from './site-database.ts';
import { unlessLocked } from '../store/object-store.ts';
import { REQUEST, REQUEST_PERIOD, requestName } from '../archive/promotion-requests.ts';

/** A primary site ignores a request after this many ms, because whoever made it may be gone. */
export const REQUEST_LIFE = 30_000;

/** `time` is that of the last entry that the replica has seen, so the sites' clocks need not agree. */
const requestSchema = z.object({
  id: z.string(),
  segment: z.int(),
  time: z.number(),
  url: z.string().optional(),
  checked: checkedSchema.optional(),
});
export type PromotionRequest = z.infer<typeof requestSchema>;

/** Pure. */
function isCurrent({ id, segment, time }: PromotionRequest, head: Entry): boolean {
  return segment === head.segment && head.time - time < REQUEST_LIFE && id !== head.site?.refused?.id;
}

/** Returns false if another request has the name, so that this one must be tried again. */
export async function writeRequest(archive: Archive, request: PromotionRequest): Promise<boolean> {
  const isFree = await unlessLocked(archive.store.remove(REQUEST));
  return archive.createNote(isFree ? REQUEST : requestName(request.time), request);
}

/** Returns a current request, other than the one with the id `refused`. */
export async function readRequest(
  archive: Archive,
  head: Entry,
  refused: string | undefined,
): Promise<PromotionRequest | undefined> {
  const periods = Array.from(
    { length: REQUEST_LIFE / REQUEST_PERIOD },
    (_, index) => head.time - index * REQUEST_PERIOD,
  );
  for (const name of [REQUEST, ...periods.map(requestName)]) {
    const request = await archive.note(name, requestSchema);
    if (request === undefined && name === REQUEST) break;
    if (request !== undefined && request.id !== refused && isCurrent(request, head)) return request;
  }
  return undefined;
}

/** The digest is stored unencrypted. It includes the backup key, so it helps nobody to guess a secret. */
export function secretsDigest(state: ApplicationState | undefined): string {
  return sha256(JSON.stringify([state?.key, state?.generated, state?.secrets, state?.ledgerKey]));
}

export async function checkedAt(archive: Archive, entry: Entry): Promise<Checked> {
  const state = entry.state === undefined ? undefined : await archive.readState(entry.state);
  return { secrets: secretsDigest(state), journal: journalAt(positionAt(entry)) };
}

/** @throws unless this site may write to the store, as its promotion has to */
export async function probeWrites(archive: Archive): Promise<void> {
  await archive.createNote('site/probe.json', {});
  await unlessLocked(archive.store.remove('site/probe.json'));
}

/**
 * Appends the entry that ends the primary site's turn. Its writer is empty, so no site recognizes it as its own, and
 * all of them become replicas. Returns undefined if another entry was appended first.
 */
export function appendRelease(
  { archive, head, last }: Pick<ArchiveTail, 'archive' | 'head' | 'last'>,
  site: NonNullable<EntryHeader['site']>,
): Promise<Entry | undefined> {
  const { digest: previous, segment, time, position, state, clock, totals, server, settings, volumes } = head;
  const kept = { previous, segment, time, position, state, clock, totals, server, settings, volumes };
  return archive.append({ ...kept, number: last + 1, writer: '', site, opens: true });
}

interface Successor {
  readonly released: Entry;
  /** The data that this site has, and whether nothing was added to it. */
  readonly from: Point;
  readonly continues: boolean;
}

/** Begins a segment at the end of this site's own binary log. Returns undefined if another site has been promoted. */
export async function appendPromotion(
  archive: Archive,
  { released, from, continues }: Successor,
  work: Work,
): Promise<Entry | undefined> {
  const { installation } = work;
  const position = await endOfLog(from, work);
  // A later restore at another site must not choose this site's range of sequence numbers.
  const range = Math.floor(sequenceOf(position.gtid) / SEQUENCES_PER_RESTORE);
  if (range > 0) await archive.createNote(restoreName(range), from);
  archive.clock.reopen();
  archive.clock.continueAfter(released);
  const next = nextEntry({
    head: released,
    pending: [{ kind: 'segment', time: Math.max(archive.clock.now(), released.time + 1), position, from }],
    completeUntil: 0,
    writer: await installation.writer(),
    token: await newToken(installation.claim, undefined),
    clock: archive.clock.record(),
    state: undefined,
    site: { url: installation.settings.site?.url, continues },
  });
  return next && archive.append({ ...next.header, opens: true });
}

/**
 * Returns where this site starts archiving its binary log. It waits until the log includes the last transaction that was
 * applied from the archive, because starting before that one would archive it twice.
 */
async function endOfLog(from: Point, work: Work): Promise<LogPosition> {
  const { server, sequence } = await requirePrimary(work);
  const { position } = await positionOn(server.site, work);
  if (position !== UNCERTAIN && !isAt(parsePosition(position), from))
    throw new OperationError('the database has changed its primary');
  const end = async (): Promise<LogPosition | undefined> => {
    const result = await server.follow({});
    return result.kind === 'broken' && sequenceOf(result.last?.gtid ?? '') >= sequence
      ? result.last
      : undefined;
  };
  const found = await pollUntil(end, { interval: 50, timeout: 10_000, signal: work.signal });
  if (found === undefined) throw new OperationError(`${server.id} is no longer the primary`);
  return found;
}

export async function isOwnEntry(entry: Entry, installation: Installation): Promise<boolean> {
  return (
    entry.writer === (await installation.writer()) &&
    authorOf(entry, entry.writer, await readClaim(installation.claim)) === 'this'
  );
}
