export { OPERATIONS, runOperation } from '@holdfast/backup';
