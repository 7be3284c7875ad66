/** Copies a folder of this machine into a volume, or the reverse, as a tar stream. Neither side changes until all of it has arrived. */
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { chmod, mkdir, mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, posix, resolve } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { messageOf, OperationError, UserError } from '@holdfast/base';
import { requireProgram } from '@holdfast/base/processes';
import { printable } from '@holdfast/base/text';
import { platformOf, type Target, type VolumeName } from '@holdfast/client';
import type { ProgramStreams } from '@holdfast/client/database';
import { END_MARKER, EXPORT_SCRIPT, IMPORT_SCRIPT, REFUSED } from './volume-scripts.ts';

export interface Transfer extends VolumeName {
  /** The folder on this machine. */
  readonly folder: string;
  /** A folder in the volume. The default is all of it. */
  readonly path?: string | undefined;
  /** Whether an import may delete the files that are there. */
  readonly replace?: boolean | undefined;
  /** Receives the size of each part of the stream. */
  readonly onBytes: (bytes: number) => void;
}

/** The end marker is within this many bytes of an archive's end, whatever tar pads it with. */
const TAIL_BYTES = 32 * 1024;
const SHOWN_LINES = 5;

/** @throws UserError if the request is refused, and OperationError if it fails */
export async function importVolume(target: Target, transfer: Transfer): Promise<void> {
  const folder = resolve(target.cwd, transfer.folder);
  const names = await readdir(folder).catch((error: unknown) => {
    throw new UserError(`cannot read the folder ${transfer.folder}: ${messageOf(error)}`);
  });
  if (names.length === 0) throw new UserError(`${transfer.folder} is empty, so there is nothing to import`);
  const scratch = await mkdtemp(join(tmpdir(), 'holdfast-'));
  try {
    await writeFile(join(scratch, END_MARKER), '');
    using tar = new Tar(
      ['-cf', '-', '--numeric-owner', '-C', folder, '.', '-C', scratch, END_MARKER],
      target,
    );
    const streams = { stdin: Readable.from(packed(tar, transfer)), stdout: new PassThrough().resume() };
    await runScript(target, transfer, IMPORT_SCRIPT, streams).catch((error: unknown) => {
      throw error instanceof UserError ? error : (tar.failure ?? error);
    });
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

/** tar continues after a file that it cannot read, so the end of its archive is held back until it has succeeded. */
async function* packed(tar: Tar, { onBytes }: Transfer): AsyncGenerator<Buffer, void> {
  let tail = Buffer.alloc(0);
  for await (const chunk of tar.output as AsyncIterable<Buffer>) {
    onBytes(chunk.length);
    const bytes = Buffer.concat([tail, chunk]);
    tail = bytes.subarray(-TAIL_BYTES);
    if (bytes.length > TAIL_BYTES) yield bytes.subarray(0, -TAIL_BYTES);
  }
  await tar.ended;
  if (tar.failure === undefined) yield tail;
}

/** The folder must be new, and only its owner can enter it. Throws like `importVolume`. */
export async function exportVolume(target: Target, transfer: Transfer): Promise<void> {
  const folder = resolve(target.cwd, transfer.folder);
  if (existsSync(folder))
    throw new UserError(`${transfer.folder} exists, and an export never overwrites. Choose another name`);
  const partial = `${folder}.${process.pid}.partial`;
  await mkdir(partial, 0o700).catch((error: unknown) => {
    throw new UserError(`cannot create ${transfer.folder}: ${messageOf(error)}`);
  });
  try {
    using tar = new Tar(['-xpf', '-', '--numeric-owner', '-C', partial], target);
    const stdout = new PassThrough().on('data', (chunk: Buffer) => transfer.onBytes(chunk.length));
    // If tar has failed, the script would otherwise wait for a reader.
    stdout.pipe(tar.input).once('close', () => stdout.resume());
    try {
      await runScript(target, transfer, EXPORT_SCRIPT, { stdout });
    } finally {
      stdout.end();
      await tar.ended;
    }
    if (tar.failure !== undefined) throw tar.failure;
    await chmod(partial, 0o700);
    await rename(partial, folder);
  } finally {
    await rm(partial, { recursive: true, force: true });
  }
}

async function runScript(
  target: Target,
  transfer: Transfer,
  script: string,
  streams: Omit<ProgramStreams, 'stderr'>,
): Promise<void> {
  const { volume, instance, replace = false } = transfer;
  const path = posix.normalize(transfer.path ?? '.');
  if (/^(?:\/|\.\.(?:\/|$))/.test(path))
    throw new UserError('--path must be a relative path inside the volume, such as wp-content/uploads');
  const command = (root: string): string[] => [
    '/bin/sh',
    '-c',
    script,
    'holdfast',
    root,
    path,
    String(replace),
  ];
  const stderr = new PassThrough();
  const said = text(stderr).then(firstLines);
  const code = await platformOf(target)
    .runInVolume(target, {
      volume,
      instance,
      command,
      streams: { ...streams, stderr },
    })
    .finally(() => stderr.end());
  if (code === REFUSED) throw new UserError(await said);
  if (code !== 0) throw new OperationError(`copying failed: ${(await said) || 'it was interrupted'}`);
  if ((await said) !== '') target.notify(`warning: ${await said}`);
}

function firstLines(output: string): string {
  return output.trim().split('\n', SHOWN_LINES).map(printable).join('\n');
}

/** This machine's end of the stream. */
class Tar implements Disposable {
  /** Node.js discards the unread output of a process that has exited, so it is read from the start. */
  readonly output = new PassThrough();
  readonly input: NodeJS.WritableStream;
  readonly ended: Promise<void>;
  failure: OperationError | undefined;
  readonly #child: ChildProcessWithoutNullStreams;

  constructor(args: readonly string[], { env }: Target) {
    // Otherwise macOS adds a file with the attributes of each one.
    const child = spawn(requireProgram('tar', env['PATH'] ?? ''), args, {
      env: { ...env, COPYFILE_DISABLE: '1' },
    });
    this.#child = child;
    this.input = child.stdin.on('error', () => undefined);
    child.stdout.pipe(this.output);
    this.ended = Promise.all([text(child.stderr), once(child, 'exit')]).then(([said, [code]]) => {
      if (code !== 0)
        this.failure = new OperationError(`nothing was copied: ${firstLines(said) || 'it was interrupted'}`);
    });
  }

  [Symbol.dispose](): void {
    this.#child.kill();
    this.#child.stdout.destroy();
  }
}
