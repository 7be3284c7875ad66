/** Identifies the running build of Holdfast. `package.json` is the only source of the version. */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export interface Build {
  readonly version: string;
  /** A hash of the code, which tells two checkouts with the same version apart. */
  readonly code: string;
}

const PACKAGE = new URL('../../../package.json', import.meta.url);
/** This is `src` in a checkout and `dist` in a package. */
const CODE = fileURLToPath(new URL('../../../src', import.meta.url));

let ownVersion: string | undefined;
let ownCode: string | undefined;

export function version(): string {
  ownVersion ??= (JSON.parse(readFileSync(PACKAGE, 'utf8')) as { version: string }).version;
  return ownVersion;
}

/** The hash is computed once and cached, so a running controller keeps its identity when its files are replaced. */
export function ownBuild(): Build {
  ownCode ??= codeHash(CODE, readFileSync(PACKAGE, 'utf8'));
  return { version: version(), code: ownCode };
}

/** The hash depends only on contents and relative names, so reinstalling the same code restarts nothing. */
export function codeHash(folder: string, manifest: string): string {
  const hash = createHash('sha256').update(manifest);
  const add = (path: string): void => {
    const entries = readdirSync(join(folder, path), { withFileTypes: true });
    for (const entry of entries.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
      const name = join(path, entry.name);
      if (entry.isDirectory()) add(name);
      else if (entry.isFile() && /(?<!\.test|\.d)\.[jt]s$/.test(name))
        hash.update(`\0${name}\0`).update(readFileSync(join(folder, name)));
    }
  };
  // The bundle's entry point imports its other files by names that are hashes of their contents.
  const bundle = join(folder, 'program/main.js');
  if (existsSync(bundle)) hash.update(readFileSync(bundle));
  else add('');
  return hash.digest('hex').slice(0, 12);
}
