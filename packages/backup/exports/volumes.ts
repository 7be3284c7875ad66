/** Reads and writes a volume's files, locally or through an agent. */
export { IMPORT_FOLDER, WORK_FOLDER } from '../src/volumes/files/file-entry.ts';
export { LocalVolume } from '../src/volumes/files/local-volume.ts';
export { entriesIn } from '../src/volumes/files/pieces.ts';
export { remoteVolume } from '../src/volumes/files/remote-volume.ts';
export { volumeServer } from '../src/volumes/files/volume-api.ts';
export {
  findVolume,
  volumeId,
  type BackedUpVolume,
  type OpenOptions,
  type VolumeFiles,
  type Volumes,
} from '../src/volumes/files/volume-files.ts';
