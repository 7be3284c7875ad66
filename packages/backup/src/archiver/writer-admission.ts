/** Decides whether a backup process may continue an archive, and from which entry. */
import { sleep, UserError } from '@holdfast/base';
import type { Archive, Entry } from '../archive/archive.ts';
import { entryName } from '../archive/format.ts';
import { recordDamage } from '../archive/holes.ts';
import { unlessForeign, OtherWriter } from '../archive/take-over.ts';
import { authorOf, readClaim, watchTime, type Claim } from '../archive/writer-claim.ts';
import type { Installation } from '../installation.ts';
import { Superseded, type ArchiverDependencies } from './log-archiver.ts';

export interface Admission extends Pick<ArchiverDependencies, 'gap' | 'verdict'> {
  /** Undefined for an empty archive. */
  readonly head: Entry | undefined;
}

interface Waiting {
  readonly signal: AbortSignal;
  /** Is called before the archive is watched for another writer, which takes about a minute. */
  readonly onWatch: () => void;
}

/**
 * A damaged last entry cannot be continued, so a new segment begins after it.
 * @throws UserError if this installation must not write
 */
export async function admitWriter(
  archive: Archive,
  installation: Installation,
  waiting: Waiting,
): Promise<Admission> {
  const { app, pause } = installation.settings;
  if (pause !== undefined) throw new UserError(pause);
  await installation.withLocation(() => archive.prepare(app));
  const damage: Error[] = [];
  archive.clock.reopen();
  const head = await archive.head((error) => damage.push(error)).catch(unlessForeign(archive));
  const gap = damage[0]?.message;
  if (head === undefined) {
    if (gap === undefined) return { head };
    throw new UserError(`${gap}, as is every other entry. Choose another path in backup.to`);
  }
  const claim = await readClaim(installation.claim);
  const author = authorOf(head, await installation.writer(), claim);
  if (author !== 'this') throw new OtherWriter(await refusal(author, head, archive, installation));
  const number = gap === undefined ? head.number : await archive.lastNumber();
  const watch = watchTime(head, claim, await installation.claim.host(), archive.clock.uptime);
  if (watch > 0) await requireQuiet(archive, { number, watch }, waiting);
  for (const error of damage) await recordDamage(archive, error);
  return { head: { ...head, number }, gap, verdict: verdictOn(head, claim) };
}

function verdictOn(head: Entry, claim: Claim | undefined): Admission['verdict'] {
  if (head.forced === true) return 'forced';
  return claim?.diverged === head.digest ? 'diverged' : undefined;
}

async function requireQuiet(
  { store }: Archive,
  { number, watch }: Record<'number' | 'watch', number>,
  { signal, onWatch }: Waiting,
): Promise<void> {
  onWatch();
  await sleep(watch, signal);
  if (signal.aborted || (await store.has(entryName(number + 1))))
    throw new Superseded('another process has written to the archive');
}

/** Taking over is recommended only to a database that has everything in the archive, because any other would bury that. */
async function refusal(
  author: 'clone' | 'another',
  { position }: Entry,
  { store: { location } }: Archive,
  installation: Installation,
): Promise<string> {
  const responses = await Promise.allSettled(
    (await installation.servers()).map((server) => server.follow({ after: position })),
  );
  const hasAll = responses.some((one) => one.status === 'fulfilled' && one.value.kind === 'read');
  const why =
    author === 'clone' ? ' It has the same id, so one is a clone, or this disk is an older copy.' : '';
  const otherwise = hasAll
    ? 'This database has all of its writes, so if the other one is gone for good: holdfast backup now --take-over'
    : `To replace this one's data with the archive's, use holdfast restore --from LOCATION`;
  return `another installation writes to ${location}, so this one is not backed up.${why} Give this one its own path in backup.to. ${otherwise}`;
}
