/** The process that holds the services' database connections. */
export { sqlProxy } from '../src/daemon/sql-proxy.ts';
