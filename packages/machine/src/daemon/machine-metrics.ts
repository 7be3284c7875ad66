/** Collects the metrics of every component of an application on this machine. */
import { OperationError } from '@holdfast/base';
import {
  exposition,
  gatherMetrics,
  readMetrics,
  SOURCE_TIMEOUT,
  type MetricsReport,
  type MetricsSource,
} from '@holdfast/base/metrics';
import type { Status } from '@holdfast/engine/status';
import { statusMetrics, type ReconcileCounts } from '@holdfast/engine/watchers';
import { serverMetrics } from '@holdfast/mariadb-ha/server';
import { adminUser } from '@holdfast/mariadb/accounts';
import { routerMetrics } from '@holdfast/router/runtime';
import { proxyMetrics } from '@holdfast/sql-proxy';
import { storedPassword } from '../client/database.ts';
import { ownRunningProcesses } from '../platform/processes/own-processes.ts';
import { LEDGER, ROUTER, SQL_PROXY } from '../platform/processes/process-record.ts';
import { type StateFolder, routerSocket } from '../platform/state/state-folder.ts';
import { serverSocket, sqlProxyControl } from '../platform/database/sql-proxy-control.ts';

export interface MeasuredController {
  status(): Status | undefined;
  readonly reconciles: ReconcileCounts;
}

export async function machineMetrics(
  controller: MeasuredController,
  state: StateFolder,
): Promise<MetricsReport> {
  const status = controller.status();
  if (status === undefined)
    throw new OperationError('the application is still starting; try again in a moment');
  const labels = { app: status.name };
  const running = await ownRunningProcesses(state);
  // Only a running process is asked, because another program may have taken the port of one that has exited.
  const fromProcess = async (id: string, key: 'port' | 'sessionPort'): Promise<string> => {
    const record = running.find((one) => one.record.id === id)?.record;
    if (record?.[key] === undefined) throw new OperationError('it is not running');
    return readMetrics({ host: record.host, port: record[key] });
  };
  const own = [...controller.reconciles.samples(), ...statusMetrics(status)];
  const { topology, members = [] } = status.database;
  const sources: MetricsSource[] = [
    { id: 'controller', labels, read: () => exposition(own) },
    { id: ROUTER, labels, read: () => routerMetrics(routerSocket(state)) },
    ...members.map(({ id }) => ({
      id,
      labels: { ...labels, member: id },
      read: () => (topology === 'single' ? singleServerMetrics(state) : fromProcess(id, 'sessionPort')),
    })),
    ...(running.some(({ record }) => record.id === SQL_PROXY)
      ? [{ id: SQL_PROXY, labels, read: () => sqlProxyMetrics(state) }]
      : []),
    ...(status.ledger ? [{ id: LEDGER, labels, read: () => fromProcess(LEDGER, 'port') }] : []),
  ];
  return gatherMetrics(sources, labels);
}

async function sqlProxyMetrics(state: StateFolder): Promise<string> {
  return exposition(proxyMetrics(await sqlProxyControl(state, AbortSignal.timeout(SOURCE_TIMEOUT)).counts()));
}

/** A single server has no agent, so the controller queries it. */
async function singleServerMetrics(state: StateFolder): Promise<string> {
  const password = await storedPassword(state, adminUser);
  return serverMetrics({
    socketPath: serverSocket(state),
    admin: password === undefined ? undefined : { user: adminUser, password },
    folder: state.database,
  });
}
