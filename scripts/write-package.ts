/** Writes all of dist/ for a release: the bundle, the types of the libraries for services, and the files for building images. */
import { execFileSync } from 'node:child_process';
import { globSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { bundle } from './bundle.ts';
import { writePackageImage } from './package-image.ts';
import { ROOT } from './packages.ts';

export async function writePackage(): Promise<void> {
  // Processes may be running from this bundle, so dist/ is not emptied first.
  const bundled = new Set(await bundle());
  for (const file of globSync('dist/**/*.*', { cwd: ROOT })) if (!bundled.has(file)) rmSync(join(ROOT, file));
  // Lint has checked the types.
  const args = ['--project', 'tsconfig.build.json', '--noCheck'];
  execFileSync(join(ROOT, 'node_modules/.bin/tsc'), args, { cwd: ROOT, stdio: 'inherit' });
  writePackageImage(ROOT);
}
