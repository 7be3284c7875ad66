export { SiteService } from '@holdfast/backup/process';
