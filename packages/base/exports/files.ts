/** Reads, writes and locks files, and splits streams. */
export { keepHeapSmall, noteStreamed, tapped, withoutGarbage } from '../src/buffer-garbage.ts';
export { ByteReader } from '../src/byte-reader.ts';
export { lockFile, type LockRequest } from '../src/file-lock.ts';
export { fileText, textDecoder } from '../src/file-text.ts';
export {
  isMissing,
  isTemporaryFile,
  readIfThere,
  readRange,
  removeFile,
  replaceFile,
  syncFolder,
  syncTree,
  unlessMissing,
  writeFileSafely,
  writeJson,
} from '../src/files.ts';
export { lines, LineTooLongError } from '../src/lines.ts';
