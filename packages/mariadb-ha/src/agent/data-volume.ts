/** Prepares and locks the server's volume, which may have the wrong owner or be in use. */
import { access, constants, mkdir, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode, OperationError, UserError } from '@holdfast/base';
import { lockFile, type LockRequest } from '@holdfast/base/files';

/**
 * Creates the folder if it is missing.
 * @throws UserError if this user cannot write to it
 */
export async function makeFolder(folder: string): Promise<void> {
  await asOwner(folder, async () => {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    await access(folder, constants.W_OK | constants.X_OK);
  });
}

/**
 * Ensures that only one agent uses a folder. MariaDB inherits the lock, so it is released only when both processes have
 * exited, for whatever reason. On a network file system that supports flock, it also holds across nodes.
 * @throws OperationError if another process still holds the lock when the wait is over
 */
export async function lockFolder(folder: string, request: Omit<LockRequest, 'path'>): Promise<FileHandle> {
  const file = await lockFile({ ...request, path: join(folder, 'lock') });
  if (file !== undefined) return file;
  throw new OperationError(`another agent or MariaDB is using the data in ${folder}: stop it first`);
}

/** Runs `work`, and turns a permission error into a UserError that says who must own the folder. */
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
