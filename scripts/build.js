// `npm run build`: the release, in dist/.
import { root, setUp } from './set-up.js';

setUp();
// The bundler is among the packages that were just installed.
await (await import('./write-package.js')).writePackage(root);
