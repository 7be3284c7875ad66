/** Proves that the archive can be restored, by restoring it. */
import { messageOf, OperationError } from '../../base/errors.ts';
import { quotedName } from '../../database/accounts.ts';
import type { ServerSession } from '../../database/server/server-session.ts';
import type { Archive } from '../archive/archive.ts';
import { compactTime, verificationSchema, type Verification } from '../archive/format.ts';
import { endOf, History } from '../archive/history.ts';
import { describeHole } from '../archive/hole-names.ts';
import { findMissing, recheckHoles } from '../archive/holes.ts';
import { holdArchive } from '../archive/retention.ts';
import { verifySnapshots } from '../volumes/snapshots/verify-snapshots.ts';
import { openScratch, restoreAside } from './restore-aside.ts';
import type { Work } from './work.ts';

/** Restores the latest state, checks its tables and files, and records the result in the archive. */
export async function verifyArchive(archive: Archive, work: Work): Promise<Verification> {
  const result = await check(archive, work).catch((error: unknown) => {
    work.signal.throwIfAborted();
    return { tables: 0, problem: messageOf(error) };
  });
  const verification = { time: archive.clock.now(), ...result };
  await archive
    .createNote(`verified/${compactTime(verification.time)}.json`, verification)
    .catch((error: unknown) => work.warn(`the result could not be recorded: ${messageOf(error)}`));
  return verification;
}

export async function lastVerification(archive: Archive): Promise<Verification | undefined> {
  let last: string | undefined;
  for await (const name of archive.store.list('verified')) last = name;
  return last === undefined ? undefined : archive.note(last, verificationSchema).catch(() => undefined);
}

async function check(archive: Archive, work: Work): Promise<Pick<Verification, 'tables' | 'files'>> {
  await using _ = await holdArchive(archive);
  const history = await History.read(archive, (error) => work.warn(error.message));
  const { state } = history.head;
  if (state !== undefined) await archive.readState(state);
  await recheckHoles(history, work.signal);
  // An older object that is missing cannot be brought back, so it is a warning and not a lasting failure.
  for (const hole of await findMissing(history, history.bases[0]))
    work.warn(`in ${archive.store.location}, ${describeHole(hole)}`);
  await using scratch = await openScratch(work);
  // Falling back to an older base backup would hide a damaged one.
  const routes = (await history.routes(endOf(history.head))).slice(0, 1);
  const tables = await restoreAside(
    archive,
    { routes, scratch, use: ({ session }) => checkTables(session, work) },
    work,
  );
  return { tables, files: await verifySnapshots(archive, work) };
}

async function checkTables(session: ServerSession, { installation, progress }: Work): Promise<number> {
  const { database } = installation.settings;
  const tables = await session.rows(
    "SELECT TABLE_NAME AS name FROM information_schema.TABLES WHERE TABLE_SCHEMA = ? AND TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED')",
    [database],
  );
  await session.run(`USE ${quotedName(database)}`);
  for (const name of tables.map((row) => String(row['name']))) {
    progress(`checking the table ${name}`);
    const failure = (await session.rows(`CHECK TABLE ${quotedName(name)}`)).find((row) =>
      /^error$/i.test(String(row['Msg_type'])),
    );
    if (failure !== undefined)
      throw new OperationError(`the restored table ${name} is corrupt: ${failure['Msg_text']}`);
  }
  return tables.length;
}
