/**
 * The reconcile loop of one router on Kubernetes. Each iteration reads the published state, queries HAProxy, and
 * executes the plan. It is level-based, so a failed iteration loses nothing. If HAProxy dies or hangs, it is restarted.
 */
import {
  failuresAfter,
  messageOf,
  OperationError,
  restartDelay,
  sleep,
  sleepOrThrow,
  type Log,
} from '@holdfast/base';
import { RouterUnreachable, RuntimeSocket } from '@holdfast/base/haproxy';
import { LoopProgress } from '@holdfast/base/liveness';
import { unreachableEnds } from '@holdfast/base/network';
import { requireProgram } from '@holdfast/base/processes';
import { hasStickySessions } from '@holdfast/router/config';
import { NOTHING_NOTICED, reportChanges, RouterChanges, type RouterStructure } from '@holdfast/router/plan';
import {
  HaproxyRouter,
  MaintenanceDrain,
  RouterFiles,
  SharedStickTables,
  TrafficGuard,
  TrafficMeter,
  type DrainProgress,
  type ObservedRouter,
} from '@holdfast/router/runtime';
import { HaproxyProcess } from './haproxy-process.ts';
import { EndpointTracker, type HaproxyFacts } from './endpoint-tracker.ts';
import { knownIds, refusedInstances, routerStructure } from './haproxy-spec.ts';
import { waitForPeers } from './wait-for-peers.ts';
import { RouterStepExecutor } from './step-executor.ts';
import {
  awaitsOwners,
  downWithRequests,
  lacksOwners,
  planRouter,
  type RunningRouter,
} from './router-steps.ts';
import { runtimeSocket, type RouterSettings } from '../../platform/objects/router-settings.ts';
import type { TrackedView, RouterView } from './router-view.ts';
import { StaleEntrySweeper } from './stale-entries.ts';

/** A server is unreachable after this many retransmission timeouts, which take 3 s. */
const SILENT_TIMEOUTS = 4;

/** The interval between iterations when nothing happens, in ms. */
const IDLE_INTERVAL_MS = 1_000;
/** The interval while waiting for HAProxy, in ms. */
const FAST_INTERVAL_MS = 50;
/** The interval while missing endpoints may come back, or requests may be stuck on a dead node, in ms. */
const UNSETTLED_INTERVAL_MS = 200;
/** The delay after a failed iteration, in ms. */
const RETRY_DELAY_MS = 1_000;
/** How long the peers may take to add a new router, in ms. */
const PEER_WAIT_MS = 15_000;
/** How long the peers may take to reconnect to a router whose HAProxy has restarted, in ms. */
const PEER_WAIT_AFTER_RESTART_MS = 1_000;
/** How long a starting router waits for missing owners before it serves without them, in ms. */
export const OWNER_WAIT_MS = 5_000;
/**
 * The same while other routers are serving. This one is not needed yet, and Kubernetes may be slow to report an owner's
 * address.
 */
const OWNER_WAIT_WITH_PEERS_MS = 20_000;
/** The timeout for releasing an instance's users, in ms. */
const RELEASE_TIMEOUT_MS = 2_500;
/** No iteration takes this many ms, even if every request in it times out. */
const STALLED_AFTER_MS = 120_000;
const POLL = 200;
/** A stopping router waits until no new connection has arrived for this many ms, because nodes may learn of the shutdown late. */
const QUIET = 2_000;
const NOBODY: ReadonlySet<number> = new Set();

export interface RouterDriverDependencies {
  readonly settings: RouterSettings;
  readonly view: () => RouterView | undefined;
  readonly token: () => Promise<string>;
  readonly log: Log;
}

export class RouterDriver {
  readonly haproxy: HaproxyRouter;
  readonly pins: SharedStickTables;
  readonly meter: TrafficMeter;
  readonly progress = new LoopProgress(STALLED_AFTER_MS);
  report = NOTHING_NOTICED;
  /** Only during maintenance. */
  drained: DrainProgress | undefined;
  readonly #deps: RouterDriverDependencies;
  readonly #guard: TrafficGuard;
  readonly #drain: MaintenanceDrain;
  readonly #process: HaproxyProcess;
  readonly #changes: RouterChanges;
  readonly #fleet: RouterStepExecutor;
  readonly #strays: StaleEntrySweeper;
  readonly #endpoints = new EndpointTracker();
  #wakeUp = Promise.withResolvers<void>();
  /** The servers that HAProxy last had, which a restarted HAProxy starts with. */
  #lastBackends: ObservedRouter['backends'] = {};
  #introduced = false;
  /** Whether the peers had stick-table entries when HAProxy was started. */
  #peersHadEntries = false;
  #refused = '';
  #startedAt = 0;
  /** Since when a reload has been waiting until it can preserve the stick tables. */
  #reloadAwaited: number | undefined;
  #failures = 0;
  /** Whether HAProxy has its configuration and has synced the peers' stick tables. */
  #complete = false;
  #ends = false;

  constructor(deps: RouterDriverDependencies) {
    const socket = new RuntimeSocket(runtimeSocket(deps.settings));
    const { folder, name, searchPath } = deps.settings;
    this.#deps = deps;
    this.haproxy = new HaproxyRouter(socket);
    this.pins = new SharedStickTables(socket);
    this.meter = new TrafficMeter(runtimeSocket(deps.settings));
    this.#guard = new TrafficGuard(socket);
    this.#drain = new MaintenanceDrain(socket);
    const files = new RouterFiles(folder);
    const { haproxy, pins } = this;
    this.#changes = new RouterChanges({
      files,
      haproxy,
      program: () => requireProgram('haproxy', searchPath),
      isRunning: () => this.#process.isRunning,
      signalReload: () => this.#process.signal('SIGUSR2'),
    });
    this.#fleet = new RouterStepExecutor({
      changes: this.#changes,
      haproxy,
      pins,
      log: deps.log,
      onRemoved: () => this.wake(),
      onError: (error, signal) => void this.#failed(error, signal),
    });
    this.#process = new HaproxyProcess(
      { folder, config: files.config, name, searchPath, socket: runtimeSocket(deps.settings) },
      deps.log,
    );
    this.#strays = new StaleEntrySweeper(this.pins);
  }

  get isComplete(): boolean {
    return this.#complete;
  }

  /** Returns a description of the problem if HAProxy does not respond. */
  get problems(): readonly string[] {
    return this.#process.hangs.problems;
  }

  /** Starts the next iteration now, because something may have changed. */
  wake(): void {
    this.#wakeUp.resolve();
  }

  /** Runs until the signal is aborted. HAProxy keeps running after that; see `finish`. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      this.#wakeUp = Promise.withResolvers();
      const rest = await this.progress
        .track(() => this.#reconcile(signal))
        .catch((error: unknown) => this.#failed(error, signal));
      const over = new AbortController();
      const rested = sleepOrThrow(rest, AbortSignal.any([signal, over.signal]));
      await Promise.race([this.#wakeUp.promise, rested.catch(() => undefined)]);
      over.abort();
    }
  }

  /**
   * Releases the users of an instance whose drain time is over to the owners in the table. Resolves when its
   * stick-table entries are ignored and no request is in flight.
   * @throws OperationError when that takes too long
   */
  async releaseUsers(service: string, name: string): Promise<void> {
    const limit = AbortSignal.timeout(RELEASE_TIMEOUT_MS);
    this.#endpoints.release(service, name, performance.now());
    this.wake();
    while (!(await this.#isReleased(service, name, limit))) {
      if (limit.aborted) throw new OperationError(`The router has not released the users of ${name} in time`);
      await sleep(FAST_INTERVAL_MS);
    }
  }

  /**
   * Returns whether the instance has no requests and no sticky session leads to it. An HAProxy that has not started yet
   * gets the release with its files.
   */
  async #isReleased(service: string, name: string, signal: AbortSignal): Promise<boolean> {
    if (!this.#process.isRunning) return this.#endpoints.hasReleased(service, name, performance.now());
    const freed = await this.pins.freed(service, signal);
    const { backends } = await this.haproxy.observe(signal);
    const server = backends[service]?.servers.find((candidate) => candidate.name === name);
    return server === undefined || (freed.has(server.id) && server.currentSessions === 0);
  }

  /**
   * Tells clients to reconnect elsewhere, and keeps serving them meanwhile. Call it while `run` is active. It resolves
   * when no client is connected, or after `patience` ms.
   */
  async sendAway(patience: number, hurry: AbortSignal): Promise<void> {
    this.#ends = true;
    await drainClients(this.haproxy, this.#process, AbortSignal.any([hurry, AbortSignal.timeout(patience)]));
  }

  /** Stops HAProxy when the requests in flight have finished, or after `patience` ms. */
  async finish(patience: number, hurry: AbortSignal): Promise<void> {
    await this.#process.finish(patience, hurry);
  }

  /** @returns the delay until the next iteration if nothing happens, in ms */
  async #reconcile(signal: AbortSignal): Promise<number> {
    const seen = this.#deps.view();
    if (seen === undefined) return IDLE_INTERVAL_MS;
    if (!this.#process.isRunning) return this.#start(seen, signal);
    const running = await this.#observe(signal);
    if (running === undefined) return FAST_INTERVAL_MS;
    return this.#applyPlan(this.#recall(seen, running), running, signal);
  }

  async #applyPlan(view: TrackedView, running: RunningRouter, signal: AbortSignal): Promise<number> {
    const steps = planRouter(view, running);
    const reloads = steps[0]?.kind === 'reload';
    if (reloads && (await this.#mayReload(signal))) return this.#reload(view, signal);
    if (!reloads) this.#reloadAwaited = undefined;
    if (!reloads) await this.#changes.writeServers(this.#structure(view).spec);
    for (const step of steps) await this.#fleet.apply(step, signal);
    return reloads ? FAST_INTERVAL_MS : this.#afterPlan(view, running, signal);
  }

  /**
   * Does the remaining work once HAProxy is configured.
   * @returns the delay until the next iteration, in ms
   */
  async #afterPlan(view: TrackedView, running: RunningRouter, signal: AbortSignal): Promise<number> {
    this.#logCollisions(refusedInstances(view, running.backends));
    this.drained = view.structure.maintenance && (await this.#drain.advance(signal));
    await this.#fleet.renewCertificates(view, signal);
    this.#complete ||= (await this.#isSynced(signal)) && !this.#waitsForOwners(view, running);
    if (this.#complete) await this.#guardTraffic(running, signal);
    if (!this.#complete || awaitsOwners(view, running)) return FAST_INTERVAL_MS;
    await this.#strays.sweep({ known: knownIds(view), freed: view.freed }, performance.now(), signal);
    return view.isUnsettled || downWithRequests(running).length > 0
      ? UNSETTLED_INTERVAL_MS
      : IDLE_INTERVAL_MS;
  }

  async #guardTraffic(running: RunningRouter, signal: AbortSignal): Promise<void> {
    const before = this.report;
    this.report = await this.#guard.look(running, signal);
    for (const { part, text, isProblem } of reportChanges(before, this.report))
      this.#deps.log(`${part}: ${text}`, isProblem ? 'warn' : 'info');
  }

  /** Another router may already know an owner that this one has not seen yet. */
  #waitsForOwners(view: RouterView, running: RunningRouter): boolean {
    const within = view.peers.some(({ serving }) => serving) ? OWNER_WAIT_WITH_PEERS_MS : OWNER_WAIT_MS;
    return performance.now() - this.#startedAt < within && lacksOwners(view, running);
  }

  #recall(view: RouterView, facts: HaproxyFacts): TrackedView {
    return this.#endpoints.recall(view, facts, performance.now());
  }

  async #observe(signal: AbortSignal): Promise<RunningRouter | undefined> {
    const observed = await observeRunning(this.haproxy, this.pins, signal);
    if (observed === undefined) return undefined;
    this.#lastBackends = observed.backends;
    return { ...observed, leaving: this.#fleet.leaving };
  }

  async #start(view: RouterView, signal: AbortSignal): Promise<number> {
    const wait = this.#startedAt + restartDelay(this.#failures) - performance.now();
    if (this.#failures > 0 && wait > 0) return wait;
    const had = { backends: this.#lastBackends, released: NOBODY };
    // The endpoints are recorded now, because a release request may arrive while the router waits for its peers.
    this.#recall(view, had);
    if (hasStickySessions(view.structure)) await this.#introduce(signal);
    else this.#peersHadEntries = false;
    const current = this.#recall(this.#deps.view() ?? view, had);
    await this.#changes.writeStructure(this.#structure(current));
    this.#complete = false;
    this.#startedAt = performance.now();
    this.#process.start();
    void this.#process.ended.then(() => this.#died());
    return FAST_INTERVAL_MS;
  }

  #died(): void {
    this.#complete = false;
    this.#failures = failuresAfter({ readyAt: this.#startedAt, failures: this.#failures }, performance.now());
    this.wake();
  }

  async #introduce(signal: AbortSignal): Promise<void> {
    const { settings, token, log } = this.#deps;
    const peers = (): RouterView['peers'] => this.#deps.view()?.peers ?? [];
    const within = this.#introduced ? PEER_WAIT_AFTER_RESTART_MS : PEER_WAIT_MS;
    const { strangers, havePins } = await waitForPeers({ self: settings.name, token, peers, within }, signal);
    if (strangers.length > 0) log(`starting without ${strangers.join(', ')}, which did not respond`, 'warn');
    this.#introduced = true;
    this.#peersHadEntries = havePins;
  }

  /** A router without sticky sessions does not wait, because it has to reload soon after its start to add its peers. */
  async #mayReload(signal: AbortSignal): Promise<boolean> {
    this.#reloadAwaited ??= performance.now();
    return (await this.pins.count(signal)) === 0 || this.#changes.mayReload(this.#reloadAwaited, signal);
  }

  async #reload(view: TrackedView, signal: AbortSignal): Promise<number> {
    this.#reloadAwaited = undefined;
    const { learned } = await this.pins.peers(signal);
    const isPinning = (await this.pins.count(signal)) > 0;
    const structure = this.#structure(view);
    await this.meter.across(() => this.#changes.reload(structure, signal));
    this.#deps.log(`reloaded with generation ${structure.spec.generation}`);
    // A worker that had not synced its stick tables has no entries to hand over, so the new worker need not wait for it.
    if (!learned && !isPinning) await this.pins.declareKnown(signal);
    return 0;
  }

  #structure(view: TrackedView): RouterStructure {
    return routerStructure(this.#deps.settings, view, { present: this.#lastBackends, ends: this.#ends });
  }

  /** If the peers have only just started themselves, HAProxy would wait 5 s for a sync that never comes. */
  async #isSynced(signal: AbortSignal): Promise<boolean> {
    if (this.#peersHadEntries) return (await this.pins.peers(signal)).learned;
    await this.pins.declareKnown(signal);
    return true;
  }

  #logCollisions(instances: readonly string[]): void {
    const refused = instances.join(', ');
    if (refused !== '' && refused !== this.#refused)
      this.#deps.log(`cannot route to ${refused}: another instance has the same id; delete the pod`, 'error');
    this.#refused = refused;
  }

  #failed(error: unknown, signal: AbortSignal): number {
    if (!signal.aborted) this.#deps.log(messageOf(error), 'error');
    return RETRY_DELAY_MS;
  }
}

/**
 * Reads the state of the running HAProxy for the planner. Returns undefined while HAProxy does not respond, because it
 * is starting or has just died.
 */
async function observeRunning(
  haproxy: HaproxyRouter,
  pins: SharedStickTables,
  signal: AbortSignal,
): Promise<Omit<RunningRouter, 'leaving'> | undefined> {
  try {
    const [observed, { peers }, released] = await Promise.all([
      haproxy.observe(signal),
      pins.peers(signal),
      pins.released(signal),
    ]);
    const freed = await freedIn(observed, pins, signal);
    // The kernel's connection table may be long, so it is only read when a server is suspect.
    const ends = downWithRequests(observed).length === 0 ? [] : await unreachableEnds(SILENT_TIMEOUTS);
    const silent = new Set(ends.map(({ host }) => host));
    return { ...observed, peers, freed, released, silent };
  } catch (error) {
    if (error instanceof RouterUnreachable) return undefined;
    throw error;
  }
}

async function freedIn(
  { backends }: ObservedRouter,
  pins: SharedStickTables,
  signal: AbortSignal,
): Promise<RunningRouter['freed']> {
  const stateful = Object.keys(backends).filter((service) => backends[service]?.epoch !== undefined);
  const lists = stateful.map(async (service) => [service, await pins.freed(service, signal)] as const);
  return new Map(await Promise.all(lists));
}

/**
 * Drains the client connections of a router that is shutting down, while it keeps serving them. Resolves when no worker
 * has a client and none has connected for a while, or when `limit` is aborted.
 */
async function drainClients(
  haproxy: HaproxyRouter,
  process: HaproxyProcess,
  limit: AbortSignal,
): Promise<void> {
  let quiet = { made: Number.NaN, since: 0 };
  while (!limit.aborted && process.isRunning) {
    const { isEmpty, made } = await pollConnections(haproxy, process);
    if (made !== quiet.made) quiet = { made, since: performance.now() };
    if (isEmpty && performance.now() - quiet.since >= QUIET) return;
    await sleep(POLL, limit);
  }
}

/** The shutdown flag is set again each time, because a worker that has just started may not have it. */
async function pollConnections(
  haproxy: HaproxyRouter,
  process: HaproxyProcess,
): Promise<{ isEmpty: boolean; made: number }> {
  try {
    await haproxy.sendAway();
    const { present, made } = await haproxy.connections();
    return { isEmpty: present === 0 && (await process.workers()) <= 1, made };
  } catch (error) {
    if (error instanceof RouterUnreachable) return { isEmpty: false, made: Number.NaN };
    throw error;
  }
}
