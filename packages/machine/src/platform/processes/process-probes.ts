/** The request by which each of Holdfast's processes on a machine shows that it works. None depends on another process. */
import { text } from 'node:stream/consumers';
import type { Controlled } from '@holdfast/backup/process';
import { client, overHttp } from '@holdfast/base/calls';
import { LIVE_PATH, masterSocket, probeHaproxy, problemsIn } from '@holdfast/base/liveness';
import { sendRequest } from '@holdfast/base/network';
import type { ProcessOn } from '@holdfast/engine/status';
import { backupFiles } from '../backup/backup-files.ts';
import { isAgentRecord, proxySocket } from '../database/member-processes.ts';
import { sqlProxyControl } from '../database/sql-proxy-control.ts';
import { serviceProxySocket } from '../service-proxy/service-proxy.ts';
import { routerSocket, type StateFolder } from '../state/state-folder.ts';
import {
  BACKUP,
  DATABASE_PROXY,
  isDatabaseServer,
  LEDGER,
  ROUTER,
  SERVICE_PROXY,
  SQL_PROXY,
  type ProcessRecord,
} from './process-record.ts';

/** The controller and its watchdog have no record, and watch each other. */
export type RecordedProcess = Exclude<ProcessOn<'machine'>, 'controller' | 'watchdog'>;

/** Resolves with what the process says of its children that do not respond, if it has any. */
export type ProcessProbe = (
  process: ProcessRecord & { readonly pid: number },
  signal: AbortSignal,
) => Promise<readonly string[] | void>;

const NAMED_BY_ID = [ROUTER, SERVICE_PROXY, SQL_PROXY, DATABASE_PROXY, LEDGER, BACKUP] as const;

/** Returns undefined for the application's own processes: instances, jobs and the migration command. */
export function processNameOf(record: ProcessRecord): RecordedProcess | undefined {
  if (isDatabaseServer(record.id)) return isAgentRecord(record) ? 'database-agent' : 'database';
  return NAMED_BY_ID.find((id) => id === record.id);
}

/** @param ofSingleServer the probe of a database without agents, whose supervisor knows when it is due */
export function processProbes(
  state: StateFolder,
  ofSingleServer: ProcessProbe,
): Record<RecordedProcess, ProcessProbe> {
  return {
    database: ofSingleServer,
    'database-agent': async ({ host, sessionPort }, signal) =>
      problemsIn(await get(host, sessionPort, LIVE_PATH, signal)),
    'database-proxy': (_, signal) => probeHaproxy([proxySocket(state)], signal),
    'sql-proxy': (_, signal) => sqlProxyControl(state, signal).probe(),
    ledger: async ({ host, port }, signal) => {
      await get(host, port, LIVE_PATH, signal);
    },
    backup: async (_, signal) => {
      const transport = overHttp({ socketPath: backupFiles(state).socket, agent: false });
      await client<Pick<Controlled, 'status'>>(transport, signal).status();
    },
    router: ({ id, pid }, signal) => probeHaproxy([routerSocket(state), masterSocket(id, pid)], signal),
    'service-proxy': ({ id, pid }, signal) =>
      probeHaproxy([serviceProxySocket(state), masterSocket(id, pid)], signal),
  };
}

async function get(
  host: string,
  port: number | undefined,
  path: string,
  signal: AbortSignal,
): Promise<string> {
  return text(await sendRequest({ host, port, path, agent: false, signal }));
}
