/** Rebuilds a clone's bundle when a file that went into it has changed. Every command runs this, so it imports little. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { dirname } from 'node:path';

const ROOT = dirname(import.meta.dirname);

/** Holds the modification time of each input, by its path in the repository. */
export const INPUTS_FILE = 'dist/inputs.json';

export function modifiedAt(file: string): number | undefined {
  return statSync(`${ROOT}/${file}`, { throwIfNoEntry: false })?.mtimeMs;
}

/** Exits the process if the sources cannot be bundled. The bundler has then said why. */
export function updateBundle(): void {
  if (isCurrent()) return;
  // A daemon would keep the bundler's memory, and its standard output may belong to a protocol.
  const { status } = spawnSync(process.execPath, [`${ROOT}/scripts/bundle.ts`], { stdio: ['ignore', 2, 2] });
  if (status === 0) return;
  process.stderr.write(`holdfast: the sources could not be bundled. Run npm run build in ${ROOT}\n`);
  process.exit(1);
}

function isCurrent(): boolean {
  const file = `${ROOT}/${INPUTS_FILE}`;
  if (!existsSync(file)) return false;
  const inputs = JSON.parse(readFileSync(file, 'utf8')) as Record<string, number>;
  return Object.entries(inputs).every(([input, time]) => modifiedAt(input) === time);
}
