/** The dashboard's server. */
export { serveDashboard } from '../src/server.ts';
