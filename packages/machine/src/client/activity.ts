/** Reaches what the database does on this machine: the servers through their sockets, and the statistics in the SQL proxy. */
import { join } from 'node:path';
import { OperationError } from '@holdfast/base';
import type { Target } from '@holdfast/client';
import { managedDatabase, requireStatistics, type ActivityAccess } from '@holdfast/client/database';
import { parseAccounts, readAccountFiles } from '@holdfast/mariadb-ha/accounts';
import { FileLeaseStore } from '@holdfast/mariadb-ha/cluster';
import { serverPaths } from '@holdfast/mariadb-ha/server';
import type { Account } from '@holdfast/mariadb/accounts';
import { schemaChangedAt, serverActivity } from '@holdfast/mariadb/activity';
import type { App } from '@holdfast/spec';
import { memberFolder } from '../platform/database/member-processes.ts';
import { serverSocket, sqlProxyControl } from '../platform/database/sql-proxy-control.ts';
import { ownRunningProcesses } from '../platform/processes/own-processes.ts';
import { DATABASE, isDatabaseServer, SQL_PROXY } from '../platform/processes/process-record.ts';
import { leaseFolder } from '../platform/state/state-folder.ts';
import { findAppFolder, notRunning } from './app-folder.ts';

export async function machineActivity(target: Target): Promise<ActivityAccess> {
  const { state } = await findAppFolder(target);
  const proxy = sqlProxyControl(state, target.interrupted);
  // Loading the parser takes longer than the rest of `top` and `kill`.
  const file = async (): Promise<App> =>
    (await (await import('../lazy/load-app.ts')).loadApp(target.app, target.cwd)).app;
  const running = async (): Promise<
    { id: string; port?: number | undefined; sessionPort?: number | undefined }[]
  > => {
    const records = (await ownRunningProcesses(state)).map(({ record }) => record);
    if (records.some(({ id }) => isDatabaseServer(id))) return records;
    managedDatabase(await file());
    throw await notRunning({ state });
  };
  const primary = async (): Promise<string> =>
    (await new FileLeaseStore(leaseFolder(state)).read().catch(() => undefined))?.primary ?? DATABASE;
  return {
    async servers() {
      const records = await running();
      const first = await primary();
      const admin = (): Account =>
        parseAccounts('', readAccountFiles(join(state.generated, 'database'))).admin;
      return records
        .filter(({ id }) => isDatabaseServer(id))
        .map(({ id, sessionPort }) => ({
          id,
          isPrimary: id === first,
          // Only a server with an agent has a second port.
          ...serverActivity(serverSocket(state, sessionPort === undefined ? undefined : id), admin),
        }));
    },
    async instances() {
      const names = await proxy.instances().catch((): Record<string, string> => ({}));
      const ports = new Map((await running()).map(({ id, port }) => [id, port]));
      return ({ server, connection }) => names[`${ports.get(server)}/${connection}`];
    },
    async queries(request) {
      const app = await file();
      requireStatistics(app);
      const database = managedDatabase(app).name;
      if (!(await running()).some(({ id }) => id === SQL_PROXY))
        throw new OperationError('the SQL proxy is not running; see: holdfast status');
      return proxy.queries(
        request,
        await schemaChangedAt(serverPaths(memberFolder(state, await primary())).data, database),
      );
    },
  };
}
