/** The `AppClient` for an application on a cluster. It needs only the API server, and never reaches a pod directly. */
import { logLineAsText, UserError } from '@holdfast/base';
import type { MetricsReport } from '@holdfast/base/metrics';
import type {
  AppClient,
  DatabaseClient,
  LedgerAccess,
  LogLine,
  LogQuery,
  RouterAccess,
  RouterRequest,
  Target,
} from '@holdfast/client';
import type { InstalledBackup } from '@holdfast/client/backup';
import { withRouterReport } from '@holdfast/engine';
import type {
  AppStatus,
  History,
  JobResult,
  NotifyTest,
  RestoreEvent,
  RolloutRequests,
} from '@holdfast/engine/status';
import type { ExplainRequest, Explanation } from '@holdfast/router/tables';
import type { App } from '@holdfast/spec';
import { readPodHealthOutput } from './health-output.ts';
import { withAgentReports } from './agent-reports.ts';
import { readDefinition } from './read-definition.ts';
import { ClusterControl, PACE } from './app-control.ts';
import { listPods, readyPods } from './app-pods.ts';
import { warnOfOtherVersions } from './cluster-versions.ts';
import { connectCluster, findClusterApp, type Cluster, type ClusterApp } from './connection.ts';
import { hasController } from './doctor/cluster-checks.ts';
import { appPods, CONTROLLER_PODS, readPodLogs } from './logs/logs.ts';
import { findLogSources, lastLogLines } from './logs/pod-logs.ts';
import { routerReports } from './router-reports.ts';
import { withoutController } from './without-controller.ts';

export async function connectKubernetes(target: Target): Promise<KubernetesClient> {
  return new KubernetesClient(await connectCluster(target), target);
}

export class KubernetesClient implements AppClient {
  readonly hasMigrationJob = true;
  readonly restartLoadsCode = false;
  readonly pace = PACE;
  readonly #cluster: Cluster;
  readonly #target: Target;
  #app: Promise<ClusterApp> | undefined;
  #control: ClusterControl | undefined;
  #versionCheck: Promise<void> | undefined;

  constructor(cluster: Cluster, target: Target) {
    this.#cluster = cluster;
    this.#target = target;
  }

  /** Finds the App on first use, because the controller's log can be read without one. */
  app(): Promise<ClusterApp> {
    return (this.#app ??= findClusterApp(this.#target, this.#cluster));
  }

  async status(): Promise<AppStatus> {
    return (await this.#appControl()).status();
  }

  async explain(question: ExplainRequest): Promise<Explanation> {
    return (await this.#appControl()).explain(question);
  }

  async scale(counts: Readonly<Record<string, number>>): Promise<AppStatus> {
    return (await this.#appControl()).scale(counts);
  }

  async restart(service: string, isRelease?: boolean, recreates?: boolean): Promise<AppStatus> {
    return (await this.#appControl()).restart(service, isRelease, recreates);
  }

  async steerRollouts(requests: RolloutRequests): Promise<void> {
    await (await this.#appControl()).steerRollouts(requests);
  }

  async setMaintenance(isOn: boolean): Promise<void> {
    await (await this.#appControl()).setMaintenance(isOn);
  }

  async testNotify(): Promise<NotifyTest> {
    return (await this.#appControl()).testNotify(this.#target.interrupted);
  }

  async migrate(): Promise<AppStatus> {
    return (await this.#appControl()).migrate();
  }

  async inspect(): Promise<AppStatus> {
    const app = await this.app();
    const { client, ref } = app;
    await (this.#versionCheck ??= warnOfOtherVersions(app, this.#target));
    const status = await this.status();
    const noticed = readyPods(client, ref, 'router').then(
      (pods) => routerReports(client, pods),
      () => undefined,
    );
    if (!(await hasController(client)))
      return withRouterReport(withoutController(status, await listPods(client, ref)), await noticed);
    const database = await withAgentReports(status.database, client, ref.namespace);
    const isStale = status.state === 'ready' && database.state !== status.database.state;
    return withRouterReport(
      { ...status, database, state: isStale ? 'changing' : status.state },
      await noticed,
    );
  }

  async record(event: RestoreEvent): Promise<void> {
    await (await import('./history.ts')).recordEvent(await this.app(), event);
  }

  async history(): Promise<History> {
    const { clusterHistory } = await import('./history.ts');
    return clusterHistory(await this.app(), (await this.status()).services);
  }

  async definition(): Promise<App> {
    return (await readDefinition(await this.app())).app;
  }

  async logs(query: LogQuery, onLine: (line: LogLine) => void): Promise<void> {
    const pods =
      query.about === 'controller' ? CONTROLLER_PODS : appPods((await this.app()).ref, query.about);
    await readPodLogs(this.#cluster.client, { ...pods, query, onLine }, this.#target);
  }

  async healthOutput(id: string): Promise<string | undefined> {
    return readPodHealthOutput(await this.app(), id);
  }

  async lastLines(id: string, count: number): Promise<string[]> {
    const { client, ref } = await this.app();
    const { selector, wants } = appPods(ref, id);
    const sources = (await findLogSources(client, selector)).filter(wants);
    const lines = await Promise.all(sources.map((source) => lastLogLines(client, source, count)));
    return lines.flat().map(({ text }) => logLineAsText(text));
  }

  async runJob(name: string, onLine: (line: LogLine) => void): Promise<JobResult | undefined> {
    return (await import('./run-job.ts')).runClusterJob(await this.app(), name, onLine, this.#target);
  }

  async router(request: RouterRequest = {}): Promise<RouterAccess> {
    return (await import('./router-access.ts')).clusterRouter(await this.app(), this.#target, request);
  }

  async database(): Promise<DatabaseClient> {
    return (await import('./database.ts')).clusterDatabase(await this.app(), this.#target);
  }

  async ledger(): Promise<LedgerAccess> {
    return (await import('./ledger.ts')).clusterLedger(await this.app());
  }

  async backup(): Promise<InstalledBackup> {
    return (await import('./backup.ts')).clusterBackup(await this.app(), this.#target);
  }

  async metrics(): Promise<MetricsReport> {
    return (await import('./metrics.ts')).clusterMetrics(await this.app(), await this.status());
  }

  serveMetrics(): Promise<never> {
    const advice = "set monitoring.podMonitor.enabled in the controller's chart";
    return Promise.reject(new UserError(`--scrape-config is for a machine; on a cluster, ${advice}`));
  }

  async #appControl(): Promise<ClusterControl> {
    const app = await this.app();
    return (this.#control ??= new ClusterControl(app));
  }
}
