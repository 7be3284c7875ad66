/** The programs that tests need beside Debian's. The script `programs` says where each comes from. */
import { join } from 'node:path';
import { cacheFolder, clusterFolder, runScript } from './run-script.ts';

/** The first call may have to compile the program. */
const TIMEOUT_MS = 1_800_000;

/** Returns the path of a program that `prepare` leaves out, and fetches it the first time. The runner finds literal names. */
export async function cachedProgram(name: string): Promise<string> {
  await fetchPrograms([name]);
  return join(cacheFolder(process.env), name);
}

export async function fetchPrograms(names: readonly string[]): Promise<void> {
  // Each may have to be built from its source.
  const timeoutMs = Math.max(1, names.length) * TIMEOUT_MS;
  await runScript(join(clusterFolder, 'programs'), names, { env: process.env, timeoutMs });
}
