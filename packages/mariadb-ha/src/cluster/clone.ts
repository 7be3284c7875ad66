/**
 * Clones a running server. The donor streams the output of mariadb-backup, and the recipient unpacks and prepares it.
 */
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { OperationError } from '@holdfast/base';
import { syncFolder, syncTree, withoutGarbage } from '@holdfast/base/files';
import { requireProgram } from '@holdfast/base/processes';
import type { Account } from '@holdfast/mariadb/accounts';
import { pathForVersion, programVersion } from '@holdfast/mariadb/installation';
import { unfinishedFolder } from '../server/data-folder.ts';
import { serverPaths } from '../server/server-config.ts';
import type { MemberAddress } from './member.ts';
import { dataVersion, forgetSeries, refuseDowngrade, selectSeries } from '../programs/data-version.ts';
import { startTool, withLogin, type ToolEnvironment } from '../programs/tools.ts';

export interface CloneTarget extends ToolEnvironment {
  /** The server's own folder. */
  readonly folder: string;
  /** Requests the stream from the donor's agent. */
  readonly openCloneStream: (member: MemberAddress, signal: AbortSignal) => Promise<Readable>;
}

/** The file in which mariadb-backup records the clone's position. Its name depends on the release. */
const INFO_FILES = ['mariadb_backup_binlog_info', 'xtrabackup_binlog_info'];

/** The suffix that the former data has while a clone takes its place. */
const REPLACING = '.replacing';

interface CloneSource {
  readonly tools: ToolEnvironment;
  readonly socketPath: string;
  readonly admin: Account;
}

/** Streams a backup of the running server to `send`. */
export async function sendClone(
  { tools, socketPath, admin }: CloneSource,
  send: (stream: Readable) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  await withLogin(tools, admin, socketPath, async (login) => {
    const target = await mkdtemp(join(tools.scratch, 'copy-'));
    try {
      const args = [
        'mariadb-backup',
        `--defaults-file=${login}`,
        '--backup',
        '--stream=mbstream',
        `--target-dir=${target}`,
      ];
      const { child, done } = startTool(args, tools, signal);
      if (child.stdout === null) throw new OperationError('mariadb-backup has no output');
      await Promise.all([send(Readable.from(withoutGarbage(child.stdout), { objectMode: false })), done]);
    } finally {
      await rm(target, { recursive: true, force: true });
    }
  });
}

export interface CloneOptions<T> {
  /** Inspects the clone before it replaces the data. */
  readonly inspect: (folder: string) => Promise<T>;
  /** The donor is known to have every transaction of the former data. */
  readonly isRedundant: boolean;
  /** The result of `stageClone`, if the clone has been fetched already. */
  readonly staged?: string | undefined;
}

/** Receives a clone and installs it as this member's data. */
export async function receiveClone<T>(
  member: MemberAddress,
  target: CloneTarget,
  { inspect, isRedundant, staged }: CloneOptions<T>,
  signal: AbortSignal,
): Promise<T> {
  const { data } = serverPaths(target.folder);
  const unfinished = staged ?? (await stageClone(member, target, signal));
  try {
    await selectSeries(target.folder, { used: dataVersion(unfinished) });
    const seen = await inspect(unfinished);
    if (existsSync(data)) await rename(data, `${data}${REPLACING}`);
    await forgetSeries(target.folder);
    await rename(unfinished, data);
    await syncFolder(target.folder);
    await settleSwap(target.folder, { isRedundant });
    return seen;
  } finally {
    await selectSeries(target.folder);
    await rm(unfinished, { recursive: true, force: true });
  }
}

/**
 * Receives a clone beside this member's data, which its server may still be using.
 * @returns the clone's folder
 */
export async function stageClone(
  member: MemberAddress,
  target: CloneTarget,
  signal: AbortSignal,
): Promise<string> {
  const { folder, openCloneStream } = target;
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const { data } = serverPaths(folder);
  await settleSwap(folder);
  const unfinished = await unfinishedFolder(data);
  try {
    const stream = await openCloneStream(member, signal);
    const { child, done } = startTool(['mbstream', '-x', '-C', unfinished], target, signal);
    if (child.stdin === null) throw new OperationError('mbstream has no input');
    await Promise.all([pipeline(stream, withoutGarbage, child.stdin), done]).catch(async (error: unknown) => {
      // Otherwise mbstream would still be writing to the folder while it is removed.
      child.kill('SIGKILL');
      await done.catch(() => undefined);
      throw error;
    });
    // During an upgrade the donor may be of another series. The clone of an older one is upgraded at its first start.
    const tools = { ...target, searchPath: pathForVersion(target.searchPath, dataVersion(unfinished)) };
    const version = await programVersion(requireProgram('mariadbd', tools.searchPath));
    refuseDowngrade(`the data of ${member.id}`, dataVersion(unfinished), version);
    await startTool(['mariadb-backup', '--prepare', `--target-dir=${unfinished}`], tools, signal).done;
    await syncTree(unfinished);
    return unfinished;
  } catch (error) {
    await rm(unfinished, { recursive: true, force: true });
    throw error;
  }
}

/**
 * Completes the swap of a clone for the former data, or undoes it if it was interrupted before the clone was in place. Otherwise a kill at
 * that moment would make an intact volume look empty.
 *
 * The former data moves to `data.replaced`, or to `data.replaced-2` and so on, and never overwrites one. Redundant data is kept only in
 * the first.
 * @param folder the server's own folder
 */
export async function settleSwap(folder: string, { isRedundant = false } = {}): Promise<void> {
  const { data } = serverPaths(folder);
  const former = `${data}${REPLACING}`;
  if (!existsSync(former)) return;
  if (!existsSync(data)) return rename(former, data).then(() => selectSeries(folder));
  const kept = nextReplaced(folder);
  await rename(former, kept);
  // Deleting takes long, and the caller has yet to record the clone's position.
  if (isRedundant && kept !== `${data}.replaced`) void rm(kept, { recursive: true }).catch(() => undefined);
}

/** Returns where the next clone will keep the former data. */
export function nextReplaced(folder: string): string {
  const { data } = serverPaths(folder);
  let kept = `${data}.replaced`;
  for (let number = 2; existsSync(kept); number += 1) kept = `${data}.replaced-${number}`;
  return kept;
}

/** The part of `CloneOptions` that a member decides. */
export type CloneChoice = Omit<CloneOptions<unknown>, 'inspect'>;

/** Returns the GTID position of a clone. */
export async function clonedPosition(folder: string): Promise<string> {
  for (const name of INFO_FILES) {
    const text = await readFile(join(folder, name), 'utf8').catch(() => undefined);
    if (text !== undefined) return text.trim().split('\t')[2] ?? '';
  }
  throw new OperationError('the clone does not record its binary log position');
}
