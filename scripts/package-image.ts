/**
 * Writes dist/image/, with which the images are built from an installed package. A package has no sources to bundle,
 * so the Containerfile is derived from that of the repository.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const CHANGES: readonly (readonly [RegExp, string])[] = [
  [/^FROM \S+ AS compiled\n.*?\n\n/ms, 'FROM scratch AS compiled\nCOPY dist /build/dist\n\n'],
  [/From the repository(.*\n.*)images\/Containerfile/, "From the package's folder$1dist/image/Containerfile"],
];
const IGNORE =
  '*\n!bin\n!dist\n!images/add-mariadb-10.11\n!images/fill-compile-cache.js\n!package.json\n!LICENSE\n**/*.d.ts\n';

export function writePackageImage(root: string): void {
  let text = readFileSync(join(root, 'images/Containerfile'), 'utf8');
  for (const [pattern, replacement] of CHANGES) {
    if (!pattern.test(text)) throw new Error(`images/Containerfile no longer matches ${pattern}`);
    text = text.replace(pattern, replacement);
  }
  const folder = join(root, 'dist/image');
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'Containerfile'), text);
  writeFileSync(join(folder, 'Containerfile.dockerignore'), IGNORE);
}
