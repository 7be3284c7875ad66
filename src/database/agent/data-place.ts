/** The volume that the server works on, which may belong to somebody else, or be in use. */
import { access, constants, mkdir, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode, OperationError, UserError } from '../../base/errors.ts';
import { lockFile, type LockRequest } from '../../base/file-lock.ts';

/** Makes a folder that is missing. @throws UserError when this user can't write there */
export async function makeFolder(folder: string): Promise<void> {
  await asOwner(folder, async () => {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    await access(folder, constants.W_OK | constants.X_OK);
  });
}

/**
 * One agent for a folder. The lock is handed on to the MariaDB that the agent starts: it is free only when both have ended,
 * however they ended. On a network file system that knows flock it also holds between nodes.
 * @throws OperationError when another has it until the end of the wait
 */
export async function lockFolder(folder: string, request: Omit<LockRequest, 'path'>): Promise<FileHandle> {
  const file = await lockFile({ ...request, path: join(folder, 'lock') });
  if (file !== undefined) return file;
  throw new OperationError(`another agent or MariaDB is at work on the data in ${folder}: end it first`);
}

/** Does work in a folder. @throws UserError that says whose it must be when that is what is wrong */
export async function asOwner<T>(folder: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (cause) {
    const code = errorCode(cause);
    if (!['EACCES', 'EPERM', 'EROFS'].includes(code ?? '')) throw cause;
    throw new UserError(
      `user ${process.getuid?.() ?? ''} can't use ${folder}: mount a writable volume there, whose files belong to the user or group of the container (fsGroup)`,
      { cause },
    );
  }
}
