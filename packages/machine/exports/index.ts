/** The platform as the command line sees it, and the commands that only a machine has. */
export {
  installUnit,
  serviceUnit,
  type InstalledUnit,
  type ServiceUnit,
} from '../src/client/install-service.ts';
export { LocalApp } from '../src/client/local-app.ts';
export { localDatabase, type LocalDatabase } from '../src/client/local-database.ts';
export { machineAccess } from '../src/client/platform-access.ts';
export { keepPrivate } from '../src/client/private-output.ts';
