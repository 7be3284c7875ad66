/** All that a server needs before it is started: its data, made the first time, and files with its options and accounts. */
import { writeFile } from 'node:fs/promises';
import { relative } from 'node:path';
import { requireProgram } from '../../base/programs.ts';
import { accountsSql, anywhere, ownMachine, type AccountHosts, type DatabaseAccounts } from '../accounts.ts';
import { emptyTemporaryFolder, initialiseDataFolder } from '../data-folder.ts';
import { serverPaths, singleServer, type SingleServerOptions } from '../single-server.ts';
import { createSparseGcache } from '../storage/gcache.ts';
import { FOLLOW_TABLES } from '../table-rights.ts';
import { finishWrites } from './finish-writes.ts';
import { routinesSql } from './routines.ts';
import type { ServerCommand } from './server-process.ts';
import { claimData, programVersion, type Version } from './server-version.ts';
import { volumeOf } from './volume.ts';

/** What stays the same. With a `bindAddress` its accounts may come from elsewhere. */
export type ServerPlace = Pick<SingleServerOptions, 'folder' | 'scratch' | 'socketPath' | 'bindAddress'> & {
  /** Where programs are looked for, as in PATH. */
  readonly searchPath: string;
};

/** What may differ from one start to the next; accounts also while it runs. */
export type WantedServer = Pick<SingleServerOptions, 'port' | 'memory' | 'replication' | 'galera'> & {
  readonly accounts: DatabaseAccounts;
};

/** @throws UserError when the server is not installed, or older than the last one that worked on the data */
export async function prepareServer(
  place: ServerPlace,
  wanted: WantedServer,
  signal: AbortSignal,
): Promise<{ readonly command: ServerCommand; readonly version: Version }> {
  const { folder, searchPath } = place;
  const program = requireProgram('mariadbd', searchPath);
  const version = await programVersion(program);
  await claimData(folder, version);
  const { data } = serverPaths(folder);
  await initialiseDataFolder({ folder: data, searchPath, signal });
  const temporary = await emptyTemporaryFolder(folder);
  if (wanted.replication === undefined) await finishWrites(data, { searchPath, scratch: temporary }, signal);
  const volumeSize = (await volumeOf(folder))?.size ?? 0;
  if (wanted.galera !== undefined) await createSparseGcache(data, volumeSize);
  const { paths, defaultsFile, args } = singleServer({
    ...place,
    ...wanted,
    volumeSize,
    // From the data folder, in which the server stands: so it finds it also once all have been moved.
    temporary: relative(data, temporary),
    runsAsRoot: process.getuid?.() === 0,
  });
  await writeFile(paths.defaults, defaultsFile, { mode: 0o600 });
  const accounts = accountsSql(wanted.accounts, hostsOf(place));
  // One line more of the file: each server has accounts of its own.
  const own = wanted.galera === undefined ? '' : `${NOT_SHARED};\n`;
  // A connection keeps the privileges on the database that it started with, so they are narrowed before the first one is accepted.
  const routines = [...routinesSql(wanted.accounts.database, hostsOf(place)), FOLLOW_TABLES];
  await writeFile(paths.accounts, `${own}${accounts}${routines.join(';\n')};\n`, { mode: 0o600 });
  return { command: { program, args, port: wanted.port }, version };
}

/** In a Galera cluster: what follows on this connection is done at this server only. */
export const NOT_SHARED = 'SET SESSION wsrep_on = OFF';

/** From where its accounts may come. */
export function hostsOf({ bindAddress }: ServerPlace): AccountHosts {
  return bindAddress === undefined ? ownMachine : anywhere;
}
