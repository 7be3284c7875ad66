export { inspectArchive } from '@holdfast/backup';
