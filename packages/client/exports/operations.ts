/** Changes that the command line and the dashboard both offer, and the user's secrets. */
export { canariesOf, type ServiceRollout } from '../src/canaries.ts';
export {
  canaryOperation,
  killOperation,
  restartOperation,
  scaleOperation,
  switchoverOperation,
  type Operation,
} from '../src/operations.ts';
export { requireSecretNames, secretEntries } from '../src/secrets/secrets.ts';
export type { SecretStore } from '../src/secrets/secret-store.ts';
