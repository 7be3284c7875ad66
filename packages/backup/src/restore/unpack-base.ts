/** Turns a base backup into a data directory that this MariaDB can start on. */
import { mkdir, rm } from 'node:fs/promises';
import type { Writable } from 'node:stream';
import { OperationError } from '@holdfast/base';
import { requireProgram } from '@holdfast/base/processes';
import { megabytes } from '@holdfast/base/text';
import { prepareBase } from '@holdfast/mariadb-ha/backup';
import { DIES_WITH_PARENT, startTool, type ToolEnvironment } from '@holdfast/mariadb-ha/server';
import type { Archive } from '../archive/archive.ts';
import type { Base } from '../archive/format.ts';
import { baseContent } from '../archive/holes.ts';
import { removeLinks } from './linked-tables.ts';
import type { Work } from './work.ts';

export interface UnpackTarget extends ToolEnvironment {
  readonly data: string;
}

/**
 * @returns the result of `removeLinks`
 * @throws DamagedArchive unless the object is exactly what was stored
 */
export async function unpackBase(
  archive: Archive,
  base: Base,
  target: UnpackTarget,
  work: Work,
): Promise<string[]> {
  const { data } = target;
  const { progress, signal } = work;
  for (const program of ['mariadb-backup', 'zstd'] as const) requireProgram(program, target.searchPath);
  await rm(data, { recursive: true, force: true });
  await mkdir(data, { mode: 0o700 });
  await extract(archive, base, target, work);
  const unlinked = await removeLinks(data);
  const { upgradeTo } = work.installation.settings;
  const onStart = (): void => progress(`preparing the base backup ${base.id}`);
  await prepareBase(data, { id: base.id, upgradeTo, onStart }, target, signal);
  return unlinked;
}

async function extract(
  archive: Archive,
  base: Base,
  target: UnpackTarget,
  { progress, signal }: Work,
): Promise<void> {
  const stored = baseContent(archive, base, (bytes) =>
    progress(`reading the base backup ${base.id}: ${megabytes(bytes)} of ${megabytes(base.bytes)}`),
  );
  const mbstream = startTool([...DIES_WITH_PARENT, 'mbstream', '-x', '-C', target.data], target, signal);
  const zstd = startTool([...DIES_WITH_PARENT, 'zstd', '-d'], target, signal, mbstream);
  const { stdin } = zstd.child;
  if (stdin === null)
    throw new OperationError('cannot unpack the base backup: zstd was started without a pipe for its input');
  const [read, ...tools] = await Promise.allSettled([feed(stored, stdin), mbstream.done, zstd.done]);
  signal.throwIfAborted();
  if (read.status === 'rejected') throw read.reason;
  for (const result of tools) if (result.status === 'rejected') throw result.reason;
}

/** Reads to the end even if the program has exited, because only the digest shows whether its input was to blame. */
async function feed(source: AsyncIterable<Uint8Array>, input: Writable): Promise<void> {
  input.on('error', () => undefined);
  try {
    for await (const chunk of source) await new Promise((resolve) => input.write(chunk, resolve));
  } finally {
    input.end();
  }
}
