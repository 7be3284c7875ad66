/** The long-running process that writes or follows the archive. */
export { BackupService } from '../src/archiver/backup-service.ts';
export { SiteService } from '../src/site/site-service.ts';
