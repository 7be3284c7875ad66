/**
 * File locks with flock(2). The kernel releases such a lock when the last process that has the file open exits, however
 * it exits. Node has no binding for the call, so flock(1) locks a descriptor that it inherits, and the lock stays with
 * ours.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { open, type FileHandle } from 'node:fs/promises';
import { OperationError } from './errors.ts';
import { requireProgram } from './programs.ts';

export interface LockRequest {
  /** The lock file, which is created if it is missing. */
  readonly path: string;
  /** Where to look for flock(1), in the format of PATH. */
  readonly searchPath: string;
  /** How long to wait for the current holder, in whole seconds. 0 tries once. */
  readonly waitSeconds: number;
  readonly signal?: AbortSignal;
}

/** The exit code that flock(1) is told to use when the lock is held. */
const TAKEN = 75;

/**
 * Returns the open file, which stays locked while it is open here or in a child. Returns undefined when the lock is
 * held.
 * @throws UserError when flock(1) is not installed
 */
export async function lockFile(request: LockRequest): Promise<FileHandle | undefined> {
  const program = requireProgram('flock', request.searchPath);
  const file = await open(request.path, 'a', 0o600);
  try {
    const code = await flock(program, file, request);
    if (code === 0) return file;
    if (code !== TAKEN) throw new OperationError(`flock(1) failed with exit code ${code ?? 'none'}`);
  } catch (error) {
    await file.close();
    throw error;
  }
  await file.close();
  return undefined;
}

async function flock(
  program: string,
  file: FileHandle,
  { waitSeconds, signal }: LockRequest,
): Promise<number | null> {
  const args = ['--exclusive', '--wait', String(waitSeconds), '--conflict-exit-code', String(TAKEN), '3'];
  const child = spawn(program, args, {
    stdio: ['ignore', 'ignore', 'ignore', file.fd],
    ...(signal === undefined ? {} : { signal }),
  });
  const [code] = (await once(child, 'close')) as [number | null];
  return code;
}
