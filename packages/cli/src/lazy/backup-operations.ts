export { serveOperation } from '@holdfast/backup';
