export { endMigrationHold } from '@holdfast/client/backup';
