/**
 * Session handoff for one application on Kubernetes. It polls the instances, sends them owner tables, and moves slots
 * in the background. Its in-memory state is only a cache: the tables are stored in the cluster, and each write has the
 * previous table's version as its precondition.
 */
import { defined, OperationError, sleep } from '@holdfast/base';
import type {
  HandoffActivity,
  InstanceObservation,
  PublishTableStep,
  SessionStep,
} from '@holdfast/engine/platform';
import { drainingMembers, HandoffCoordinator, type StoreTable } from '@holdfast/engine/watchers';
import {
  encodeCompact,
  isReplicated,
  SessionWatch,
  unownedTable,
  type HandoffStep,
  type PollResult,
} from '@holdfast/router/handoff';
import { decodeStoredText, TABLE_KEY } from '@holdfast/router/plan';
import type { OwnerTable } from '@holdfast/router/tables';
import type { Member } from '@holdfast/sessions/protocol';
import { ConnectionWatch } from './connection-watch.ts';
import {
  digestOf,
  pollTargetOf,
  sessionOf,
  reviveIfResponding,
  type PolledPod,
} from './instance-responses.ts';
import { MemberLivenessTracker } from './liveness-tracker.ts';
import { PORTS } from '../objects/names.ts';
import type { ConfigMap, Pod } from '../observe/kinds.ts';

/** How long a table that this controller wrote counts as active while the informer cache does not show it, in ms. */
const CACHE_LAG_MS = 5_000;
/** How long Kubernetes may take to start terminating the pods of a deleted application, in ms. */
const TERMINATION_WAIT_MS = 60_000;
/** The delay before a failed step is planned again or a missing instance is checked again, in ms. */
const RETRY_DELAY_MS = 500;
/**
 * How long a new leader waits for the instances' first responses, in ms. It is busy with every App at once, and a
 * response that it missed would change the App's status for a moment.
 */
const FIRST_POLL_MS = 1_000;

/** A table and the resource version of its ConfigMap. */
interface VersionedTable {
  readonly table: OwnerTable;
  readonly version: string | undefined;
  /** When this controller wrote it, in ms on a monotonic clock. */
  readonly writtenAt?: number;
}

export interface SessionInput {
  readonly instances: readonly InstanceObservation[];
  readonly pods: readonly Pod[];
  /** The token of each service with handoff, or undefined until its Secret exists. */
  readonly tokens: Readonly<Record<string, string | undefined>>;
}

export interface ObservedSessions {
  readonly instances: InstanceObservation[];
  readonly handOvers: Record<string, HandoffActivity>;
}

export interface WrittenTable {
  readonly table: OwnerTable;
  /** A description of why the table changed. */
  readonly reason: string;
  /** The stored form of the table, if it has been computed already. */
  readonly stored?: object;
}

/**
 * Writes a table to the cluster.
 * @returns the new resource version
 * @throws KubeApiError when `version` is no longer current
 */
export type WriteTable = (next: WrittenTable, version: string | undefined) => Promise<string | undefined>;

export interface AppSessionsDependencies {
  /** Requests a reconciliation. */
  readonly wake: () => void;
  /** Returns whether this controller is still the leader and may write. */
  readonly mayAct: () => boolean;
  readonly onError: (error: unknown) => void;
}

export class AppSessions {
  readonly #deps: AppSessionsDependencies;
  readonly #watch = new SessionWatch();
  readonly #coordinator: HandoffCoordinator;
  /** Notices immediately when a process dies. */
  readonly #connections = new ConnectionWatch(() => void this.pulse());
  /** The newest known table of each service. */
  #stored = new Map<string, VersionedTable>();
  /** The tables that the current reconciliation planned with. */
  #planned: ReadonlyMap<string, VersionedTable> = new Map();
  #tokens: SessionInput['tokens'] = {};
  #polled: readonly PolledPod[] = [];
  readonly #members = new MemberLivenessTracker();
  /** A digest of the instances' responses at the last reconciliation. */
  #lastDigest = '';
  #isUnsettled = false;

  constructor(deps: AppSessionsDependencies) {
    this.#deps = deps;
    this.#coordinator = new HandoffCoordinator({
      token: (service) => Promise.resolve(this.#token(service)),
      storedForm: encodeCompact,
      urls: (service) => this.#polled.filter((one) => one.service === service).map(({ url }) => url),
    });
  }

  /** Returns the active tables from the given ConfigMaps. Corrupt tables are left out. */
  tables(maps: readonly ConfigMap[], decode = decodeStoredText): Record<string, OwnerTable> {
    const now = performance.now();
    const seen = new Map(
      maps.flatMap((map) => this.#read(map, decode)).map((stored) => [stored.table.service, stored] as const),
    );
    for (const [service, own] of this.#stored) {
      const isLate = own.table.epoch > (seen.get(service)?.table.epoch ?? 0);
      if (isLate && now - (own.writtenAt ?? -Infinity) < CACHE_LAG_MS) seen.set(service, own);
    }
    this.#stored = seen;
    this.#planned = new Map(seen);
    return Object.fromEntries([...seen].map(([service, { table }]) => [service, table]));
  }

  #read(
    { data, metadata: { resourceVersion } }: ConfigMap,
    decode: typeof decodeStoredText,
  ): VersionedTable[] {
    // Decoding a table is slow, and most reconciliations see the same table as the previous one.
    for (const known of this.#stored.values())
      if (known.version !== undefined && known.version === resourceVersion && this.#isWorthKeeping(known))
        return [known];
    const text = data?.[TABLE_KEY];
    if (text === undefined) return [];
    try {
      return [{ table: decode(text), version: resourceVersion }];
    } catch (error) {
      if (error instanceof OperationError) return [];
      throw error;
    }
  }

  /** A table that was built here takes four times the memory of a decoded one, so it is dropped after its handoff. */
  #isWorthKeeping({ table, writtenAt }: VersionedTable): boolean {
    return writtenAt === undefined || this.#coordinator.activity(table.service).isBusy;
  }

  /** Adds each instance's reported session state to its observation, and reports the handoffs in progress. */
  async observe({ instances, pods, tokens }: SessionInput): Promise<ObservedSessions> {
    this.#tokens = tokens;
    this.#polled = instances.flatMap((instance) => pollTargetOf(instance, tokens[instance.service]));
    this.#watchConnections();
    const heard = await this.#poll(this.#lastDigest === '' ? FIRST_POLL_MS : undefined);
    this.#lastDigest = digestOf(heard);
    const members = [...this.#stored.values()].flatMap((stored) => membersOf(stored));
    this.#members.note(heard, pods, members);
    const known = instances.map((instance) => reviveIfResponding(instance, heard.get(instance.id)));
    const present = new Set(known.filter(({ state }) => state !== 'dead').map(({ id }) => id));
    const services = Object.keys(tokens);
    const liveness = new Map(
      services.map((service) => {
        const members = membersOf(this.#planned.get(service));
        return [service, this.#members.of(members, pods, present)];
      }),
    );
    const seen = known.map((instance) => {
      const about = heard.get(instance.id);
      const ofService = liveness.get(instance.service);
      if (about === undefined || ofService === undefined) return instance;
      const session = sessionOf(instance, about, ofService);
      return session === undefined ? instance : { ...instance, session };
    });
    for (const [service, { table }] of this.#stored)
      if (isReplicated(table)) this.#coordinator.giveWay(service, drainingMembers(table, seen));
    const handoffs = [...liveness].map(([service, ofService]) => {
      const missing = this.#members.missing(ofService, seen);
      const activity = this.#coordinator.activity(service);
      // A reconciliation must not plan anything if another table has become active since it started.
      const isBusy = activity.isBusy || this.#stored.get(service) !== this.#planned.get(service);
      return [service, { ...activity, isBusy, missing }] as const;
    });
    // A finished step triggers a reconciliation, which may still see the pause after that step. No event marks the end
    // of the pause, so another one is scheduled.
    this.#isUnsettled = handoffs.some(
      ([, { isBusy, isPublishing, missing, postponed }]) =>
        isBusy || isPublishing || missing.length > 0 || postponed.length > 0,
    );
    return { instances: seen, handOvers: Object.fromEntries(handoffs) };
  }

  /**
   * Executes a step. A published table is stored by the time this resolves, and everything else continues in the
   * background.
   * @throws whatever `write` throws
   */
  async apply(step: SessionStep, write: WriteTable): Promise<void> {
    this.#isUnsettled = true;
    switch (step.kind) {
      case 'publish-table':
        if (!isReplicated(step.table)) return;
        this.#coordinator.interrupt(step.table.service);
        this.#inBackground((await this.#coordinator.publish(step.table, this.#store(step, write)))());
        return;
      case 'tell-table':
        return this.#sendTable(step.service, step.id);
      case 'hand-over': {
        const active = this.#planned.get(step.service)?.table;
        if (!isReplicated(active) || active.epoch !== step.epoch - 1) return;
        this.#inBackground(this.#coordinator.handOff(step, active, this.#store(step, write)));
      }
    }
  }

  #sendTable(service: string, id: string): void {
    const table = this.#stored.get(service)?.table;
    const url = this.#polled.find((one) => one.id === id)?.url;
    if (isReplicated(table) && url !== undefined) this.#inBackground(this.#coordinator.tell(table, url));
  }

  #inBackground(work: Promise<void>): void {
    const { onError, wake } = this.#deps;
    const over = work.catch(async (error: unknown) => {
      onError(error);
      await sleep(RETRY_DELAY_MS, undefined, { ref: false });
    });
    void over.then(wake);
  }

  /**
   * A table may only replace the table that it was derived from. The first table of a step replaces the one that the
   * step was planned with.
   */
  #store(step: PublishTableStep | HandoffStep, write: WriteTable): StoreTable {
    const isHandoff = step.kind === 'hand-over';
    const service = isHandoff ? step.service : step.table.service;
    let from = this.#planned.get(service);
    return async ({ table, stored }) => {
      if (!this.#deps.mayAct()) throw new OperationError('this controller may no longer be the leader');
      const version = await write({ table, reason: step.reason, ...defined({ stored }) }, from?.version);
      from = { table, version, writtenAt: performance.now() };
      const known = this.#stored.get(service)?.table.epoch ?? 0;
      if (table.epoch > known) this.#stored.set(service, from);
    };
  }

  #watchConnections(): void {
    const places = this.#polled.map(({ runId, host }) => [runId, { host, port: PORTS.sessions }] as const);
    this.#connections.follow(new Map(places));
  }

  /**
   * Handles the deletion of the application. Once all its instances are terminating, it tells them not to wait for
   * another instance to take their sessions. It does nothing if the instances were deliberately left running.
   */
  async end(): Promise<void> {
    const giveUp = performance.now() + TERMINATION_WAIT_MS;
    while (this.#polled.length > 0 && performance.now() < giveUp) {
      const heard = await this.#poll();
      // A connection to a deleted pod hangs instead of being refused, so only the instances that respond count.
      const answers = this.#polled.flatMap(({ id }) => heard.get(id)?.answer ?? []);
      const isGone = ({ id }: PolledPod): boolean => heard.get(id)?.isRefused === true;
      if (answers.length > 0 ? answers.every(({ leaving }) => leaving) : this.#polled.every(isGone)) {
        await this.#announceShutdown();
        break;
      }
      await sleep(RETRY_DELAY_MS, undefined, { ref: false });
    }
    this.close();
  }

  /** These tables are sent but not stored, because their ConfigMaps are gone. */
  async #announceShutdown(): Promise<void> {
    const released = [...this.#stored.values()].map(async ({ table }) => {
      if (!isReplicated(table)) return;
      const delivered = await this.#coordinator.publish(unownedTable(table), () => Promise.resolve());
      await delivered();
    });
    await Promise.allSettled(released);
  }

  /** Closes the connections to the instances. */
  close(): void {
    this.#polled = [];
    this.#watchConnections();
  }

  get isIdle(): boolean {
    return !this.#isUnsettled && this.#watch.isIdle;
  }

  /** Polls the instances between reconciliations, and requests one when a response has changed. */
  async pulse(): Promise<void> {
    if (this.#polled.length === 0) return;
    this.#watchConnections();
    if (digestOf(await this.#poll()) !== this.#lastDigest) this.#deps.wake();
  }

  #poll(waitMs?: number): Promise<ReadonlyMap<string, PollResult>> {
    const newest = (service: string): number => this.#stored.get(service)?.table.epoch ?? 0;
    return this.#watch.listen(
      this.#polled.map((one) => ({ ...one, newest: () => newest(one.service) })),
      waitMs,
    );
  }

  /** The delay after which a reconciliation is due even without an event, in ms. */
  get pause(): number | undefined {
    return this.#isUnsettled ? RETRY_DELAY_MS : undefined;
  }

  #token(service: string): string {
    const token = this.#tokens[service];
    if (token === undefined) throw new OperationError(`the instances of ${service} have no token yet`);
    return token;
  }
}

function membersOf(stored: VersionedTable | undefined): readonly Member[] {
  const table = stored?.table;
  return isReplicated(table) ? table.members : [];
}
