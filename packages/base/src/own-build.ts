/** Identifies the running build of Holdfast. `package.json` is the only source of the version. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PACKAGE_FOLDER } from './own-program.ts';

export interface Build {
  readonly version: string;
  /** A hash of the code, which tells two checkouts with the same version apart. */
  readonly code: string;
}

let ownVersion: string | undefined;
let ownCode: string | undefined;

export function version(): string {
  ownVersion ??= (JSON.parse(read('package.json')) as { version: string }).version;
  return ownVersion;
}

/**
 * The hash depends only on contents, so reinstalling the same code restarts nothing. It is computed once, so a running
 * controller keeps its identity when its files are replaced.
 */
export function ownBuild(): Build {
  // The bundle's entry point imports the rest by a name that is a hash of all its contents.
  ownCode ??= createHash('sha256')
    .update(read('package.json'))
    .update(read('dist/main.js'))
    .digest('hex')
    .slice(0, 12);
  return { version: version(), code: ownCode };
}

function read(file: string): string {
  return readFileSync(join(PACKAGE_FOLDER, file), 'utf8');
}
