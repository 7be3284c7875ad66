export { openTunnel } from '@holdfast/client/database';
