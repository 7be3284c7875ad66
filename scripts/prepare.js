// Builds the package when it is installed from a git URL, for which npm runs `prepare` and not `prepack`. An `npm
// install` inside a checkout builds nothing, because a checkout runs from source.
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('..', import.meta.url));
if (!`${process.env.INIT_CWD}/`.startsWith(root))
  await (await import('./write-package.js')).writePackage(root);
