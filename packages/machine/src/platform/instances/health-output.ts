/** Keeps what an instance's failing readiness check said, for `status`. It is no part of the status, because it may show a secret. */
import { appendFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { readIfThere } from '@holdfast/base/files';

const fileOf = (logs: string, id: string): string => join(logs, `${id}.health`);

/**
 * A full disk must not stop the probes.
 * @param isCommand a command's output is the user's own, and also goes into the log, which outlives a release that is rolled back
 */
export async function keepHealthOutput(
  logs: string,
  id: string,
  output: string,
  isCommand: boolean,
): Promise<void> {
  const file = fileOf(logs, id);
  if (output === '') return rm(file, { force: true }).catch(() => undefined);
  const lines = `${output.replaceAll(/^/gm, 'health.command: ')}\n`;
  await Promise.allSettled([
    writeFile(file, output, { mode: 0o600 }),
    ...(isCommand ? [appendFile(join(logs, `${id}.log`), lines, { mode: 0o600 })] : []),
  ]);
}

export function readHealthOutput(logs: string, id: string): Promise<string | undefined> {
  return readIfThere(fileOf(logs, id));
}
