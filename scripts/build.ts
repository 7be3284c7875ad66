/** `npm run build`: the release, in dist/. */
import { installPackages } from './set-up.ts';

installPackages();
// The bundler is among the packages that were just installed.
const { writePackage } = await import('./write-package.ts');
await writePackage();
