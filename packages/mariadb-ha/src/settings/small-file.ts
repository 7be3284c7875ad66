/**
 * Reads configuration files that are polled. They are in the page cache, where a synchronous read takes microseconds.
 * An asynchronous one makes four trips through the thread pool, each of which wakes two threads. Do not use this on
 * the data volume, which may hang.
 */
import { readFileSync, statSync } from 'node:fs';
import { isMissing } from '@holdfast/base/files';

/** Returns the file's text, or undefined when it does not exist. */
export function readSmallFile(path: string): string | undefined {
  try {
    // An exception costs more than the whole read, and most of these files exist only during a rotation.
    return statSync(path, { throwIfNoEntry: false }) && readFileSync(path, 'utf8');
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw error;
  }
}
