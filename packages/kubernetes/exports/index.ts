/** The platform as the command line sees it. */
export { clusterAccess } from '../src/client/platform-access.ts';
