/** What the database agent, the ledger and the backup process need in a pod. */
export { podClient, podInstallation } from '../src/platform/backup/pod-installation.ts';
export { podLease } from '../src/platform/database/pod-lease.ts';
export { podCheckpoints } from '../src/platform/ledger-checkpoints.ts';
export { LIVE_PORT } from '../src/platform/objects/own-probes.ts';
export { ADDRESS_PATH } from '../src/platform/objects/sql-proxy-settings.ts';
