/** Finds the addresses of an application's router, read proxy and ledger, for a process other than its controller. */
import { connectionUrl, parseConnectionUrl } from '@holdfast/mariadb';
import type { App } from '@holdfast/spec';
import { readSavedPorts } from '../ports/saved-ports.ts';
import { storedLedgerUrls, type LedgerUrls } from '../ledger/resolve-ledger.ts';
import {
  DATABASE_PROXY,
  LEDGER,
  ROUTER,
  SQL_PROXY,
  type ProcessRecord,
} from '../processes/process-record.ts';
import type { Endpoints } from './service-environment.ts';
import type { StateFolder } from '../state/state-folder.ts';
import { ownRunningProcesses } from '../processes/own-processes.ts';

/** @param databaseUrl the URL for writes; the URL for reads uses the same account */
export async function runningEndpoints(
  app: App,
  state: StateFolder,
  databaseUrl: string | undefined,
): Promise<Endpoints> {
  const running = new Map<string, ProcessRecord>(
    (await ownRunningProcesses(state)).map(({ record }) => [record.id, record]),
  );
  const readPort = running.get(DATABASE_PROXY)?.sessionPort;
  return {
    routerPort: running.get(ROUTER)?.port ?? app.router.port,
    databaseUrl,
    readUrl:
      databaseUrl === undefined || readPort === undefined
        ? undefined
        : connectionUrl({ ...parseConnectionUrl(databaseUrl), port: readPort }),
    sqlProxy: proxyPortsOf(running.get(SQL_PROXY)),
    servicePorts: await readSavedPorts(state.ports),
    ledgerUrls: app.ledger && (await ledgerEndpoint(state, running.get(LEDGER)?.port)),
  };
}

function proxyPortsOf(record: ProcessRecord | undefined): Endpoints['sqlProxy'] {
  return (
    record && {
      writes: record.port,
      reads: record.sessionPort ?? record.port,
      primary: record.primaryPort ?? record.port,
    }
  );
}

/** A restarting ledger comes back on its saved port, and its client retries until then. */
async function ledgerEndpoint(
  state: StateFolder,
  running: number | undefined,
): Promise<LedgerUrls | undefined> {
  const port = running ?? (await readSavedPorts(state.ports))[LEDGER];
  return port === undefined ? undefined : storedLedgerUrls(state, port);
}
