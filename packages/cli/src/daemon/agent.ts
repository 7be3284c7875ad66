/** `holdfast agent` is the main process of a database pod. It supervises MariaDB and serves the probes. */
import { createLogger, EXIT_FAILED, type DaemonContext, type Log } from '@holdfast/base';
import { ADDRESS_PATH } from '@holdfast/kubernetes/daemons';
import {
  activityApi,
  agentApi,
  agentSettings,
  checkMember,
  DatabaseAgent,
  groupCertificate,
  serveAgentApi,
  type Exchange,
  type Membership,
  type Routes,
} from '@holdfast/mariadb-ha/agent';
import { FileLeaseStore, type Coordination } from '@holdfast/mariadb-ha/cluster';
import { PREFLIGHT_VARIABLE } from '@holdfast/mariadb-ha/server';
import { pathForFolder } from '@holdfast/mariadb/server';
import { databasePreflight } from './database-preflight.ts';

/**
 * Runs until it is signalled. In a preflight Job it only runs that check.
 * @returns 0 when MariaDB shut down cleanly, 1 when it had to be killed
 */
export async function agent(context: DaemonContext): Promise<number> {
  const request = context.env[PREFLIGHT_VARIABLE];
  if (request === undefined) return runAgent(context);
  await databasePreflight(request, context.env['PATH'] ?? '');
  return 0;
}

async function runAgent(context: DaemonContext): Promise<number> {
  const settings = agentSettings(context.env);
  const log = createLogger(context)('agent');
  const over = new AbortController();
  const { membership, accountsFolder } = settings;
  const certificate = async (): Promise<string | undefined> =>
    membership !== undefined || settings.isArchived ? groupCertificate(accountsFolder) : undefined;
  const agent = new DatabaseAgent({
    settings,
    coordination: membership && (await coordinationOf(membership, context, log, over.signal)),
    searchPath: pathForFolder(context.env['PATH'] ?? '', settings.dataFolder),
    log,
    output: (text) => void context.stdout.write(text),
    end: context.interrupted,
    hurry: context.hurried,
  });
  const backup = agent.backupServer();
  const self = membership?.self;
  const routes: Routes = {
    ...agentApi(agent, self, backup),
    ...activityApi(settings),
    // A pod's SQL proxy asks this through a Service. A listener for both address families reports IPv4 as `::ffff:ADDRESS`.
    [`GET ${ADDRESS_PATH}`]: ({ request }: Exchange) => [
      request.socket.localAddress?.replace(/^::ffff:(?=.*\.)/, '') ?? '',
      200,
    ],
  };
  const server = await serveAgentApi(routes, {
    self,
    port: settings.probePort,
    host: settings.host,
    certificate,
    check: (check) => checkMember(agent.member, self, check),
  });
  try {
    const isClean = await agent.run();
    if (!isClean) log('MariaDB was not shut down cleanly; it recovers at its next start', 'error');
    return isClean ? 0 : EXIT_FAILED;
  } catch (error) {
    // The signal arrived before the server had started.
    if (context.interrupted.aborted && (error as Error).name === 'AbortError') return 0;
    throw error;
  } finally {
    over.abort();
    server.close();
    backup?.close();
  }
}

async function coordinationOf(
  { self, lease }: Membership,
  { env }: DaemonContext,
  log: Log,
  signal: AbortSignal,
): Promise<Coordination> {
  if ('folder' in lease) return { store: new FileLeaseStore(lease.folder) };
  const { podLease } = await import('../lazy/pod-lease.ts');
  const store = await podLease(lease.configMap, { env, log, signal });
  void store.announce({ id: self, address: lease.address }, signal);
  return { store, addressOf: (id) => (id === self ? lease.address : store.addressOf(id)) };
}
