/** The main process of a database pod or member. It supervises MariaDB and serves the probes. */
import { createLogger, EXIT_FAILED, type DaemonContext, type Log } from '@holdfast/base';
import { runPreflightJob } from './preflight-job.ts';
import { groupCertificate } from '../accounts/account-files.ts';
import { activityApi } from './activity-api.ts';
import { agentApi, serveAgentApi } from './agent-api.ts';
import { agentSettings, type Membership } from './agent-settings.ts';
import { checkMember } from './proxy-checks.ts';
import { DatabaseAgent } from './database-agent.ts';
import type { Exchange, Routes } from './routes.ts';
import { pathForFolder } from '../programs/data-version.ts';
import { FileLeaseStore } from '../cluster/file-lease-store.ts';
import type { Coordination } from '../cluster/lease-store.ts';
import { PREFLIGHT_VARIABLE } from '../server/preflight-request.ts';

/** What the agent needs of the platform that it runs on. */
export interface AgentPlatform {
  /** The path under which the agent reports the address at which a request has reached it. */
  readonly addressPath: string;
  /** Opens the lease in a ConfigMap, and publishes this member's address there until the signal is aborted. */
  readonly joinConfigMap: (
    name: string,
    member: { readonly id: string; readonly address: string },
    options: { readonly log: Log; readonly signal: AbortSignal },
  ) => Promise<Coordination>;
}

/**
 * Runs until it is signalled. In a preflight Job it only runs that check.
 * @returns 0 when MariaDB shut down cleanly, 1 when it had to be killed
 */
export async function runAgent(context: DaemonContext, platform: AgentPlatform): Promise<number> {
  const request = context.env[PREFLIGHT_VARIABLE];
  if (request === undefined) return superviseServer(context, platform);
  await runPreflightJob(request, context.env['PATH'] ?? '');
  return 0;
}

async function superviseServer(context: DaemonContext, platform: AgentPlatform): Promise<number> {
  const settings = agentSettings(context.env);
  const log = createLogger(context)('agent');
  const over = new AbortController();
  const { membership, accountsFolder } = settings;
  const certificate = async (): Promise<string | undefined> =>
    membership !== undefined || settings.isArchived ? groupCertificate(accountsFolder) : undefined;
  const agent = new DatabaseAgent({
    settings,
    coordination: membership && (await coordinationOf(membership, platform, log, over.signal)),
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
    [`GET ${platform.addressPath}`]: ({ request }: Exchange) => [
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
  platform: AgentPlatform,
  log: Log,
  signal: AbortSignal,
): Promise<Coordination> {
  if ('folder' in lease) return { store: new FileLeaseStore(lease.folder) };
  return platform.joinConfigMap(lease.configMap, { id: self, address: lease.address }, { log, signal });
}
