/** Internals that tests, benchmarks and scripts outside this package use. The product never imports them. */
export type { CommandEnd } from '../src/archive/application-state.ts';
export { Archive } from '../src/archive/archive.ts';
export { entryName, RANGE_ENTRIES, rangeOf } from '../src/archive/format.ts';
export { mergeRange } from '../src/archive/merge-log.ts';
export { chainOf } from '../src/archive/read-log.ts';
export { backupHealth } from '../src/archiver/backup-health.ts';
export { BackupService } from '../src/archiver/backup-service.ts';
export { LogArchiver } from '../src/archiver/log-archiver.ts';
export { VolumeKeeper } from '../src/archiver/volume-keeper.ts';
export { reportText } from '../src/report.ts';
export { AzureContainer } from '../src/store/azure-container.ts';
export { FolderStore } from '../src/store/folder-store.ts';
export { openStore } from '../src/store/open-store.ts';
export { S3Bucket } from '../src/store/s3-bucket.ts';
export { chunkName, snapshotName } from '../src/volumes/snapshots/snapshot-format.ts';
export { listSnapshots, readPiece, readSnapshot } from '../src/volumes/snapshots/snapshots.ts';
