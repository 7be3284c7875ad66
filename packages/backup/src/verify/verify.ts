/** Proves that the archive restores to what the live database and volumes have. */
import { join } from 'node:path';
import { messageOf, OperationError } from '@holdfast/base';
import { counted, listed, printable, withoutQuotes } from '@holdfast/base/text';
import { listDatabases, quotingMessageOf, type ServerSession } from '@holdfast/mariadb';
import { qualifiedName, quotedName } from '@holdfast/mariadb/sql';
import { DamagedArchive, type Archive } from '../archive/archive.ts';
import { compactTime, verificationSchema, type Verification } from '../archive/format.ts';
import { endOf, History } from '../archive/history.ts';
import { describeHole } from '../archive/hole-names.ts';
import { findMissing, recheckHoles } from '../archive/holes.ts';
import { chainOf, transactionsOf } from '../archive/read-log.ts';
import { holdArchive } from '../archive/retention.ts';
import { backupProcess } from '../archiver/control.ts';
import { withProgress } from '../archiver/show-progress.ts';
import { describeOmitted } from '../messages.ts';
import { openScratch, ReplayError, restoreAside, type RestoredServer } from '../restore/restore-aside.ts';
import type { Work } from '../restore/work.ts';
import { pathText, type FileEntry } from '../volumes/files/file-entry.ts';
import { mapAhead } from '../volumes/files/listings.ts';
import { findVolume } from '../volumes/files/volume-files.ts';
import { storedContent } from '../volumes/snapshots/chunks.ts';
import { listingOf, listSnapshots, readSnapshot } from '../volumes/snapshots/snapshots.ts';
import { FILES_AT_ONCE } from '../volumes/snapshots/store-file.ts';
import { compareRestore } from './compare-restore.ts';
import { compareVolumes } from './compare-volumes.ts';
import type { VerifyResult } from './describe-verification.ts';
import { fetchDigest, linesOf, NoDigest, type LiveDigest } from './fetch-digest.ts';
import { Judge, type Finding, type Verdict } from './judge-findings.ts';

/** What a check of the database or of the volumes has found. */
interface Checked extends Partial<Omit<VerifyResult, 'time' | 'problem' | 'verifiedAt'>> {
  /** The names of what differs, which may be stored without encryption. */
  readonly differing?: readonly string[];
}

/** A comparison that a schema change or a failover has disturbed begins again, this often in all. */
const ATTEMPTS = 3;

/** Restores the present, compares it with the live data if that is there, and records the result in the archive. */
export async function verifyArchive(archive: Archive, work: Work): Promise<VerifyResult> {
  const found = await check(archive, work).catch((error: unknown): Omit<VerifyResult, 'time'> => {
    work.signal.throwIfAborted();
    return error instanceof ReplayError
      ? { tables: 0, problem: error.withoutValues, detail: error.message }
      : { tables: 0, problem: withoutQuotes(quotingMessageOf(error)), detail: messageOf(error) };
  });
  const time = archive.clock.now();
  const isEqual = found.problem === undefined && found.uncompared?.length === 0;
  const verifiedAt = isEqual ? time : (await lastVerification(archive).catch(() => undefined))?.verifiedAt;
  const result = { time, ...found, verifiedAt };
  await archive
    .createNote(`verified/${compactTime(time)}.json`, verificationSchema.parse(result))
    .catch((error: unknown) => work.warn(`the result could not be recorded: ${messageOf(error)}`));
  return result;
}

export async function lastVerification(archive: Archive): Promise<Verification | undefined> {
  let last: string | undefined;
  for await (const name of archive.store.list('verified')) last = name;
  return last === undefined ? undefined : archive.note(last, verificationSchema).catch(() => undefined);
}

async function check(archive: Archive, work: Work): Promise<Omit<VerifyResult, 'time'>> {
  await using _ = await holdArchive(archive);
  const history = await History.read(archive, (error) => work.warn(error.message));
  const { state } = history.head;
  if (state !== undefined) await archive.readState(state);
  await recheckHoles(history, work.signal);
  // An older object that is missing cannot be brought back, so it is a warning and not a lasting failure.
  for (const hole of await findMissing(history, history.bases[0]))
    work.warn(`in ${archive.store.location}, ${describeHole(hole)}`);
  const { differing: objects = [], tables = 0, ...database } = await checkDatabase(history, ATTEMPTS, work);
  const { differing: volumes = [], ...files } = await checkVolumes(archive, work);
  const both = (field: 'differences' | 'uncompared'): string[] =>
    [database, files].flatMap((one) => one[field] ?? []);
  const differing = [...objects, ...volumes];
  return {
    ...database,
    ...files,
    tables,
    differences: both('differences'),
    uncompared: both('uncompared'),
    problem:
      differing.length === 0 ? undefined : `a restore differs from the live data in ${listed(differing)}`,
  };
}

async function checkDatabase(history: History, attempts: number, work: Work): Promise<Checked> {
  const checked = await compareDatabase(history.archive, work).catch((error: unknown) => {
    if (error instanceof NoDigest) return error;
    throw error;
  });
  const isDisturbed =
    checked instanceof NoDigest
      ? checked.isPassing
      : checked.differing?.length === 0 && checked.uncompared?.length !== 0;
  if (isDisturbed && attempts > 1) return checkDatabase(history, attempts - 1, work);
  if (!(checked instanceof NoDigest)) return checked;
  await using scratch = await openScratch(work);
  // Falling back to an older base backup would hide a damaged one.
  const routes = (await history.routes(endOf(history.head))).slice(0, 1);
  const use = ({ session }: RestoredServer): Promise<number> => checkTables(session, work);
  const tables = await restoreAside(history.archive, { routes, scratch, use }, work);
  return { tables, uncompared: [`the live database, because ${checked.message}`] };
}

/** @throws NoDigest */
async function compareDatabase(archive: Archive, work: Work): Promise<Checked> {
  await using scratch = await openScratch(work);
  const digest = await fetchDigest(archive, join(scratch.scratch, 'digest'), work);
  const use = async ({ session, dependent }: RestoredServer): Promise<Checked> => {
    const tables = await checkTables(session, work);
    const { rows, findings, omitted } = await compareRestore(session, linesOf(digest), work);
    const judge = new Judge(findings, work.installation.settings.database);
    for (const { table } of dependent) judge.seeDependent(table);
    const { differing, unsettled } = await judged(archive, digest, judge, work);
    const named = ({ object }: Finding): string => `the ${printable(object)}`;
    return {
      tables,
      rows,
      omitted: describeOmitted(omitted),
      differing: differing.map(named),
      differences: differing.map((finding) => `${named(finding)} ${printable(finding.detail)}`),
      uncompared: unsettled.map((finding) => `${named(finding)}, because it kept changing`),
    };
  };
  return await restoreAside(archive, { routes: [digest.route], scratch, use }, work);
}

async function judged(
  archive: Archive,
  { start, end }: LiveDigest,
  judge: Judge,
  { signal }: Work,
): Promise<Verdict> {
  if (judge.verdict.differing.length === 0) return judge.verdict;
  for await (const open of chainOf(archive, [start.entry, end.entry], signal))
    for await (const transaction of transactionsOf(open))
      if (start.sequence < transaction.sequence && transaction.sequence <= end.sequence)
        judge.see(transaction);
  return judge.verdict;
}

async function checkVolumes(archive: Archive, work: Work): Promise<Checked> {
  const { installation, signal } = work;
  if (installation.settings.volumes === undefined) return {};
  const notCompared = (error: unknown): string[] => {
    signal.throwIfAborted();
    if (error instanceof DamagedArchive) throw error;
    return [`the live volumes, because ${messageOf(error)}`];
  };
  // A file can be compared only with a snapshot that is newer than its last change.
  const snapshots = withProgress(backupProcess(work).takeSnapshots(), work);
  const obstacle = await snapshots.then(() => undefined, notCompared);
  const files = await verifySnapshots(archive, work);
  const found = obstacle ?? (await compareVolumes(archive, work).catch(notCompared));
  if (Array.isArray(found)) return { files, uncompared: found };
  return {
    files,
    changedFiles: found.changed,
    uncompared: found.uncompared,
    differing: [...new Set(found.differing.map(({ volume }) => `the volume ${volume}`))],
    differences: found.differing.map(({ volume, text }) => `in the volume ${volume}, ${text}`),
  };
}

async function checkTables(session: ServerSession, { installation, progress }: Work): Promise<number> {
  const databases = await listDatabases(session, installation.settings.database);
  const tables = await session.rows(
    "SELECT TABLE_SCHEMA AS db, TABLE_NAME AS name FROM information_schema.TABLES WHERE FIND_IN_SET(TABLE_SCHEMA, ?) AND TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED')",
    [databases.join()],
  );
  await session.run(`USE ${quotedName(installation.settings.database)}`);
  for (const table of tables.map((row) => ({ schema: String(row['db']), name: String(row['name']) }))) {
    const name = table.schema === databases[0] ? table.name : `${table.schema}.${table.name}`;
    progress(`checking the table ${printable(name)}`);
    const failure = (await session.rows(`CHECK TABLE ${qualifiedName(table)}`)).find((row) =>
      /^error$/i.test(String(row['Msg_type'])),
    );
    if (failure !== undefined)
      throw new OperationError(`the restored table ${name} is corrupt: ${failure['Msg_text']}`);
  }
  return tables.length;
}

/**
 * Proves that the latest snapshot of each volume can be restored, by reading all of it.
 * @returns the number of files, or undefined if no volume is backed up
 * @throws DamagedArchive
 */
export async function verifySnapshots(archive: Archive, work: Work): Promise<number | undefined> {
  const { installation, progress, warn, signal } = work;
  const { volumes } = installation.settings;
  if (volumes === undefined) return undefined;
  const check = async (entry: FileEntry): Promise<number> => {
    if (entry.kind !== 'file') return 0;
    try {
      for await (const _ of storedContent(archive, entry)) signal.throwIfAborted();
    } catch (error) {
      // The error ends up in a note that is not encrypted, so only the warning names the file.
      if (error instanceof DamagedArchive) warn(`the file ${pathText(entry.path)} cannot be restored`);
      throw error;
    }
    return 1;
  };
  let files = 0;
  for (const [id, snapshots] of await listSnapshots(archive)) {
    const last = snapshots.at(-1);
    if (last === undefined || findVolume(volumes, id) === undefined) continue;
    const listing = listingOf(archive, await readSnapshot(archive, last));
    for await (const found of mapAhead(listing, FILES_AT_ONCE, check)) {
      files += found;
      progress(`checking the volume ${id}: ${counted(files, 'file')} so far`);
    }
  }
  return files;
}
