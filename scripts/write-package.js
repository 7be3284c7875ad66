// Writes dist/: the bundled program, the libraries for services with their types, and the files for building images.
import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { bundle } from './bundle.js';
import { writePackageImage } from './package-image.js';

export async function writePackage(root) {
  rmSync(join(root, 'dist'), { recursive: true, force: true });
  // Lint has checked the types.
  const args = ['--project', 'tsconfig.build.json', '--noCheck'];
  const { status, error } = spawnSync(join(root, 'node_modules/.bin/tsc'), args, {
    cwd: root,
    stdio: 'inherit',
  });
  if (status !== 0) throw error ?? new Error('the libraries for services do not compile');
  await bundle(join(root, 'dist'));
  writePackageImage(root);
}
