/** Lists what a build would put into an image, finds what must not be there, and reads an image's configuration. */
export {
  contextEntries,
  contextFolders,
  copiedFolder,
  resolveContext,
  type BuildContext,
  type ContextFolder,
} from '../src/build-context/context-entries.ts';
export { kindByContent } from '../src/build-context/file-kinds.ts';
export { missingIgnoreLines } from '../src/build-context/ignore-files.ts';
export { namedSecrets } from '../src/build-context/named-secrets.ts';
export { privateFiles } from '../src/build-context/private-files.ts';
export { parseImageConfig, type ImageConfig } from '../src/compose/image-config.ts';
