export { openTunnel } from '../operations/database/tunnel.ts';
