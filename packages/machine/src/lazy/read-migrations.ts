export { readMigrations } from '@holdfast/migrator/files';
