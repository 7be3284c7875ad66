export { endMigrationHold } from '../operations/resume-migrations.ts';
