/** npm runs this after it has installed a clone's packages, and also when it installs Holdfast from a git URL. */
import { bundle } from './bundle.ts';
import { ROOT } from './packages.ts';
import { writePackage } from './write-package.ts';

// A clone needs only the bundle, and keeps the chunks that its running processes may still load.
const isInClone = `${process.env['INIT_CWD']}/`.startsWith(`${ROOT}/`);
if (isInClone) await bundle();
else await writePackage();
