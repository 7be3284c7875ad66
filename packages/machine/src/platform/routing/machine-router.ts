/** The HAProxy process on a machine. It runs in `.holdfast/routing`, next to its configuration and maps. */
import { basename, join } from 'node:path';
import { defined, OperationError, sleep, stateAfterEnd } from '@holdfast/base';
import { RouterUnreachable, RuntimeSocket } from '@holdfast/base/haproxy';
import { masterSocketArguments } from '@holdfast/base/liveness';
import { requireProgram } from '@holdfast/base/processes';
import {
  ResolvedAppOutdated,
  routedVersions,
  type BackendObservation,
  type InstanceObservation,
  type OpenToUsers,
  type RoutedServer,
  type RouterObservation,
  type VersionProbes,
} from '@holdfast/engine/platform';
import { sendOnce } from '@holdfast/engine/status';
import { haproxyArguments, isBalanced, type RouterSpec } from '@holdfast/router/config';
import { RouterChanges, type RouterStructure, type ServiceVersions } from '@holdfast/router/plan';
import {
  HaproxyRouter,
  MaintenanceDrain,
  RouterFiles,
  TrafficGuard,
  TrafficMeter,
  type ObservedRouter,
} from '@holdfast/router/runtime';
import type { OwnerTable } from '@holdfast/router/tables';
import { listeningServices, ownsSessions, type App } from '@holdfast/spec';
import { MachineCertificates } from './machine-certificate.ts';
import { logFile } from '../instances/machine-instances.ts';
import type { MachineResolvedApp } from '../resolve-app.ts';
import { ROUTER, type ProcessRecord } from '../processes/process-record.ts';
import type { ProcessTable } from '../processes/process-table.ts';
import { archiveAt, writePrivatePaths } from './private-files.ts';
import { routerSpec, routerUrl } from './router-spec.ts';
import { routerSocket, scopeOf, type StateFolder } from '../state/state-folder.ts';
import { releasePorts } from '../ports/reservations.ts';
import { fixedPortsOwner } from '../ports/saved-ports.ts';
import { exitedBeforeReady, takenPort } from '../ports/taken-port.ts';
import type { TableFiles } from './table-files.ts';
import { internalRouterUrl } from '../instances/service-environment.ts';

/** For this many ms after its start, HAProxy not responding is not reported as a problem. */
const LISTENS_WITHIN = 2_000;
/** HAProxy's shutdown timeout, in ms. */
const STOP_TIMEOUT = 3_000;
const POLL = 20;

export interface MachineRouterDependencies {
  readonly table: ProcessTable;
  readonly tables: TableFiles;
  readonly state: StateFolder;
  /** The search path for programs, in the format of PATH. */
  readonly searchPath: string;
  /** Returns whether HAProxy is known not to respond. */
  readonly isSilent?: () => boolean;
}

export class MachineRouter {
  readonly meter: TrafficMeter;
  readonly #deps: MachineRouterDependencies;
  readonly #haproxy: HaproxyRouter;
  readonly #guard: TrafficGuard;
  readonly #drain: MaintenanceDrain;
  readonly #files: RouterFiles;
  readonly #changes: RouterChanges;
  readonly #certificates: MachineCertificates;
  /** The cached exit reason of the last process, and its run id. */
  #ended: { readonly mark: string; readonly why: string } | undefined;

  constructor(deps: MachineRouterDependencies) {
    this.#deps = deps;
    this.#certificates = new MachineCertificates(deps.state);
    this.#files = new RouterFiles(deps.state.routing);
    const socket = new RuntimeSocket(routerSocket(deps.state));
    this.#haproxy = new HaproxyRouter(socket);
    this.meter = new TrafficMeter(routerSocket(deps.state));
    this.#guard = new TrafficGuard(socket);
    this.#drain = new MaintenanceDrain(socket);
    this.#changes = new RouterChanges({
      files: this.#files,
      haproxy: this.#haproxy,
      program: () => requireProgram('haproxy', deps.searchPath),
      isRunning: () => deps.table.isRunning(ROUTER),
      signalReload: () => deps.table.signalLeader(ROUTER, 'SIGUSR2'),
    });
  }

  async observe(
    prepared: MachineResolvedApp,
    instances: readonly InstanceObservation[],
    now: number,
  ): Promise<RouterObservation> {
    const record = this.#deps.table.get(ROUTER);
    const url = routerUrl(prepared);
    if (record === undefined) return { state: 'absent', url, backends: {}, since: now };
    const about = { url, backends: {}, since: record.startedAt };
    if (this.#deps.table.isRunning(ROUTER)) {
      const active = this.#changes.certificates;
      const certificate = await this.#certificates.observe(prepared.app, { active, now });
      const asked = await this.#query(prepared, instances, now);
      const problems = [certificate.problem, asked.problem].filter((problem) => problem !== undefined);
      return {
        ...about,
        ...defined({ pid: record.identity?.pid }),
        ...certificate,
        ...asked,
        ...(prepared.serving?.maintenance && { openToUsers: await this.#openToUsers(asked) }),
        ...(problems.length === 0 ? {} : { problem: problems.join('; ') }),
      };
    }
    const problem = await this.#exitReason(prepared, record);
    const died = { since: record.exitedAt ?? 0, failures: record.failures };
    return { ...about, state: stateAfterEnd(died, now), problem };
  }

  async start(prepared: MachineResolvedApp, instances: readonly InstanceObservation[]): Promise<void> {
    if (this.#deps.table.isRunning(ROUTER)) return;
    await this.#requireChosenPorts(prepared);
    await this.#changes.writeStructure(await this.#structure(prepared, instances));
    await this.#deps.table.start(
      {
        id: ROUTER,
        host: prepared.app.router.host,
        port: prepared.routerPort,
        structure: prepared.structure,
        ...defined({ tlsPort: prepared.tlsPort }),
      },
      {
        program: requireProgram('haproxy', this.#deps.searchPath),
        // The path is relative to the working directory, so that a reload still works after the folder has been moved.
        args: [...haproxyArguments(basename(this.#files.config)), ...masterSocketArguments(ROUTER)],
        env: { PATH: this.#deps.searchPath },
        cwd: this.#deps.state.routing,
        output: logFile(this.#deps.state.logs, ROUTER),
      },
    );
  }

  /** Reloads HAProxy after services or routes have changed, without dropping a connection. */
  async reload(prepared: MachineResolvedApp, instances: readonly InstanceObservation[]): Promise<void> {
    const dueSince = performance.now();
    while (!(await this.#changes.mayReload(dueSince))) await sleep(POLL);
    const next = await this.#structure(prepared, instances);
    await this.meter
      .across(() => this.#changes.reload(next))
      .catch(async (error: unknown) => {
        const taken = await takenPort(prepared.app.router.host, this.#newPorts(prepared));
        throw taken === undefined ? error : new OperationError(taken, { cause: error });
      });
    this.#releaseFixedPorts();
    // An ACME challenge that has failed may succeed on the new address or port.
    this.retry();
    const { structure, routerPort: port, tlsPort } = prepared;
    await this.#deps.table.update(ROUTER, { structure, port, tlsPort });
  }

  /** Loads the certificates that have changed into the running HAProxy. */
  async renewCertificate({ app }: MachineResolvedApp): Promise<void> {
    for (const [index, pem] of (await this.#certificates.usable(app)).entries())
      if (pem !== undefined && pem !== this.#changes.certificates[index])
        await this.#changes.renewCertificate({ index, pem });
  }

  /** Starts an ACME order, which continues in the background. */
  async orderCertificate({ app }: MachineResolvedApp, host: string): Promise<void> {
    const acme = app.router.tls?.acme;
    if (acme !== undefined) this.#certificates.acme.order(acme, host);
  }

  /** Ends the backoff of failed ACME orders. */
  retry(): void {
    this.#certificates.acme.retry();
  }

  /** Aborts a running ACME order. HAProxy keeps running, so it gets its ejected instances back. */
  async close(): Promise<void> {
    await this.#certificates.acme.close();
    await this.#guard.release(() => this.#haproxy.observe()).catch(() => undefined);
  }

  async route(
    prepared: MachineResolvedApp,
    instances: readonly InstanceObservation[],
    id: string,
  ): Promise<void> {
    const instance = instances.find((candidate) => candidate.id === id);
    if (instance === undefined) return;
    const spec = this.#spec(prepared, instances);
    await this.#changes.writeServers(spec);
    const { service, host, port, ordinal } = instance;
    const backend = spec.backends.find((one) => one.service === service);
    const server = {
      name: id,
      id: ordinal,
      host,
      port,
      stateful: !isBalanced(backend ?? {}, id),
      isHttp2: backend?.isHttp2,
    };
    await this.#changes.apply({ kind: 'add', service, server });
  }

  async change(kind: 'drain' | 'undrain' | 'remove', service: string, id: string): Promise<void> {
    await this.#changes.apply({ kind, service, name: id });
  }

  async setVersions(versions: ServiceVersions): Promise<void> {
    await this.#changes.apply({ kind: 'versions', versions });
  }

  /** @param reason a short description of the change */
  async publish(table: OwnerTable, reason: string): Promise<void> {
    await this.#deps.tables.publish(table, reason);
    await this.follow(table);
  }

  /** Makes HAProxy use a published table, now or from its next start. */
  async follow(table: OwnerTable): Promise<void> {
    await this.#changes.apply({ kind: 'publish', table });
  }

  versionProbes({ app, routerPort }: MachineResolvedApp): VersionProbes {
    return {
      counters: () =>
        this.#haproxy.versionCounters().then(
          (one) => [one],
          () => [],
        ),
      totals: () =>
        this.meter.totals().then(
          (one) => [one],
          () => [],
        ),
      smoke: (request) => sendOnce(internalRouterUrl(app, routerPort), request),
    };
  }

  async pinOf(service: string, key: string): Promise<string | undefined> {
    return this.#haproxy.pinOf(service, key);
  }

  /** Returns the number of sticky sessions on each instance. */
  async pinsOf(service: string): Promise<Record<string, number>> {
    const { backends } = await this.#haproxy.observe();
    const counts = (backends[service]?.servers ?? []).map(
      async ({ name, id }) => [name, await this.#haproxy.pinCount(service, id)] as const,
    );
    return Object.fromEntries(await Promise.all(counts));
  }

  /**
   * Stops HAProxy without draining, since its backends are stopping too. It is killed if it does not exit in time, or
   * once `hurry` is aborted.
   */
  async stop(hurry: AbortSignal): Promise<void> {
    this.#deps.table.signal(ROUTER, 'SIGTERM');
    await this.#deps.table.untilEnded(ROUTER, STOP_TIMEOUT, hurry);
  }

  #releaseFixedPorts(): void {
    releasePorts(fixedPortsOwner(scopeOf(this.#deps.state)));
  }

  #newPorts({ routerPort, tlsPort = routerPort }: MachineResolvedApp): number[] {
    const running = this.#deps.table.get(ROUTER);
    return [routerPort, tlsPort].filter((port) => port !== running?.port && port !== running?.tlsPort);
  }

  /** An automatically chosen port is chosen again if another program bound it before HAProxy did. */
  async #requireChosenPorts({ app, routerPort, tlsPort }: MachineResolvedApp): Promise<void> {
    if (!exitedBeforeReady(this.#deps.table.get(ROUTER))) return;
    const { host, port, tls } = app.router;
    const chosen = [
      ...(port === 0 ? [routerPort] : []),
      ...(tls?.port === 0 && tlsPort !== undefined ? [tlsPort] : []),
    ];
    const taken = await takenPort(host, chosen);
    if (taken !== undefined) throw new ResolvedAppOutdated(`${taken}; the router gets another one`);
  }

  async #exitReason({ app }: MachineResolvedApp, record: ProcessRecord): Promise<string> {
    if (this.#ended?.mark === record.mark) return this.#ended.why;
    const { exit = 'ended', port, tlsPort } = record;
    const ports = [port, ...(tlsPort === undefined ? [] : [tlsPort])];
    const taken = exitedBeforeReady(record) ? await takenPort(app.router.host, ports) : undefined;
    const why = `HAProxy: ${exit}${taken === undefined ? '' : `, ${taken}`}`;
    this.#ended = { mark: record.mark, why };
    return why;
  }

  /** Queries the running HAProxy for its state. */
  async #query(
    { app }: MachineResolvedApp,
    instances: readonly InstanceObservation[],
    now: number,
  ): Promise<Pick<RouterObservation, 'state'> & Partial<RouterObservation>> {
    // Every reconciliation would wait for the timeout.
    if (this.#deps.isSilent?.() === true)
      return { state: 'starting', problem: 'its HAProxy does not respond' };
    try {
      const found = await this.#haproxy.observe();
      if (this.#deps.table.get(ROUTER)?.readyAt === undefined) {
        await this.#deps.table.update(ROUTER, { readyAt: now });
        this.#releaseFixedPorts();
      }
      const backends = await this.#backends(found, instances);
      const earlierRequests = await this.#earlierRequests(found, instances);
      const inProgress = await this.#inProgress(app, instances, now);
      return {
        state: 'ready',
        backends,
        report: await this.#guard.look(found),
        ...defined({ structure: found.generation, versions: found.versions, earlierRequests, inProgress }),
      };
    } catch (error) {
      if (!(error instanceof RouterUnreachable)) throw error;
      const late = now - (this.#deps.table.get(ROUTER)?.startedAt ?? now) > LISTENS_WITHIN;
      return { state: 'starting', ...(late ? { problem: error.message } : {}) };
    }
  }

  async #openToUsers({ state, structure }: Partial<RouterObservation>): Promise<OpenToUsers[]> {
    const unlessUnreachable = (error: unknown): undefined => {
      if (!(error instanceof RouterUnreachable)) throw error;
    };
    const progress = state === 'ready' ? await this.#drain.advance().catch(unlessUnreachable) : undefined;
    return [{ router: 'the router', open: progress?.generation === structure ? progress?.open : undefined }];
  }

  async #earlierRequests(
    { backends }: ObservedRouter,
    instances: readonly InstanceObservation[],
  ): Promise<RouterObservation['earlierRequests']> {
    const leaving = instances.filter(
      ({ id, state, service, port }) =>
        port !== 0 &&
        this.#deps.table.get(id)?.isTcp !== true &&
        (state === 'leaving' || !(service in backends)),
    );
    if (leaving.length === 0) return undefined;
    const count = await this.#haproxy.earlierRequests();
    return Object.fromEntries(leaving.map(({ id, host, port }) => [id, count(host, port)]));
  }

  /** Every request gets the service's `stop` time, so HAProxy's streams are only examined after that. */
  async #inProgress(
    { services }: App,
    instances: readonly InstanceObservation[],
    now: number,
  ): Promise<RouterObservation['inProgress']> {
    const late = listeningServices({ services })
      .filter((service) => !ownsSessions(service))
      .flatMap(({ name, stop }) =>
        instances.filter(
          ({ service, state, since }) => service === name && state === 'leaving' && now - since >= stop,
        ),
      );
    if (late.length === 0) return undefined;
    const counts = late.map(
      async ({ id, service }) => [id, await this.#haproxy.requestsInProgress(service, id)] as const,
    );
    return Object.fromEntries(await Promise.all(counts));
  }

  async #backends(
    found: ObservedRouter,
    instances: readonly InstanceObservation[],
  ): Promise<Record<string, BackendObservation>> {
    const leaving = new Set(instances.filter((i) => i.state === 'leaving').map((i) => i.id));
    const entries = Object.entries(found.backends).map(async ([service, backend]) => {
      const servers = backend.servers.map(async (server): Promise<RoutedServer> => {
        const counted = backend.epoch !== undefined && leaving.has(server.name);
        const pins = counted ? { pins: await this.#haproxy.pinCount(service, server.id) } : {};
        const { name, port, currentSessions: requests, allSessions: served } = server;
        return {
          name,
          host: server.address,
          port,
          up: server.up,
          draining: server.admin !== 'ready',
          requests,
          served,
          ...pins,
        };
      });
      return [service, { ...backend, servers: await Promise.all(servers) }] as const;
    });
    return Object.fromEntries(await Promise.all(entries));
  }

  async #structure(
    prepared: MachineResolvedApp,
    instances: readonly InstanceObservation[],
  ): Promise<RouterStructure> {
    const { tables, state } = this.#deps;
    await writePrivatePaths(state, archiveAt(prepared.backup?.settings.to));
    const certificates = await this.#certificates.all(prepared.app);
    const spec = this.#spec(prepared, instances);
    return {
      spec,
      versions: routedVersions(spec.backends, instances),
      tableOf: (service) => tables.get(service),
      certificates,
    };
  }

  #spec(prepared: MachineResolvedApp, instances: readonly InstanceObservation[]): RouterSpec {
    const runtime = routerSocket(this.#deps.state);
    const peer = this.#socket('peer');
    const next = this.#socket('next');
    return { ...routerSpec(prepared, instances, { runtime, peer, next }), hidesFiles: true };
  }

  #socket(name: string): string {
    return join(this.#deps.state.sockets, `${name}.sock`);
  }
}
