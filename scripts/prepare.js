// Compiles the package when it is installed from a git URL, for which npm runs `prepare` and not `prepack`. An `npm
// install` inside a checkout compiles nothing, because a checkout runs from source.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { writePackageImage } from './package-image.js';
import { writePage } from './package-page.js';

const root = fileURLToPath(new URL('..', import.meta.url));
if (!`${process.env.INIT_CWD}/`.startsWith(root)) {
  // Types were checked before the change landed.
  const args = ['--project', 'tsconfig.build.json', '--noCheck'];
  const { status, error } = spawnSync(join(root, 'node_modules', '.bin', 'tsc'), args, {
    cwd: root,
    stdio: 'inherit',
  });
  if (error) process.stderr.write(`holdfast: ${error.message}\n`);
  if (status === 0) await writePage(root);
  if (status === 0) writePackageImage(root);
  process.exit(status ?? 1);
}
