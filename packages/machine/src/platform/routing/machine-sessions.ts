/**
 * Session handoff on a machine. It polls the instances, sends them owner tables, and moves slots. If two tables are
 * created concurrently, the epoch in the stored files decides which one wins.
 */
import { defined, OperationError } from '@holdfast/base';
import type { HandoffActivity, InstanceObservation } from '@holdfast/engine/platform';
import { drainingMembers, HandoffCoordinator, type StoreTable } from '@holdfast/engine/watchers';
import {
  isReplicated,
  SessionWatch,
  unownedTable,
  type HandoffStep,
  type PollResult,
  type PollTarget,
  type ReplicatedTable,
} from '@holdfast/router/handoff';
import { findRequest, isFound, type Member } from '@holdfast/sessions/protocol';
import { runQueueWaitMs } from '../processes/run-queue-wait.ts';
import { sessionToken } from './session-token.ts';
import type { MachineRouter } from './machine-router.ts';
import type { ProcessRecord } from '../processes/process-record.ts';
import type { ProcessTable } from '../processes/process-table.ts';
import type { StateFolder } from '../state/state-folder.ts';
import type { TableFiles } from './table-files.ts';

export interface MachineSessionsDependencies {
  readonly table: ProcessTable;
  readonly tables: TableFiles;
  readonly router: MachineRouter;
  readonly state: StateFolder;
  /** Requests a reconciliation. */
  readonly wake: () => void;
}

export class MachineSessions {
  readonly #deps: MachineSessionsDependencies;
  readonly #watch = new SessionWatch();
  readonly #coordinator: HandoffCoordinator;
  /** The token of each service, cached because every handoff step needs it. */
  readonly #tokens = new Map<string, string>();
  /** The ids of the instances that the last reconciliation saw as unresponsive. */
  #silent = '';
  #nextPoll: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(deps: MachineSessionsDependencies) {
    this.#deps = deps;
    this.#coordinator = new HandoffCoordinator({
      token: (service) => this.#token(service),
      urls: (service) =>
        this.#records().flatMap((record) => (record.service === service ? addresses(record).url : [])),
      follow: (table) => deps.router.follow(table),
    });
  }

  /** Adds each instance's reported session state to its observation. */
  async observe(instances: readonly InstanceObservation[]): Promise<InstanceObservation[]> {
    const heard = await this.#poll();
    this.#silent = silentIds(heard);
    const seen = instances.map((instance) => {
      const about = instance.state === 'dead' ? undefined : heard.get(instance.id);
      const record = this.#deps.table.get(instance.id);
      if (about === undefined || record === undefined) return instance;
      const { isRefused: _, ...session } = about;
      const { answer } = session;
      const member = answer && { ...addresses(record), incarnation: answer.incarnation };
      return { ...instance, session: { ...session, ...defined({ member }) } };
    });
    for (const table of Object.values(this.#deps.tables.all()))
      if (isReplicated(table)) this.#coordinator.giveWay(table.service, drainingMembers(table, seen));
    return seen;
  }

  async #poll(): Promise<ReadonlyMap<string, PollResult>> {
    const targets = await Promise.all(this.#records().map((record) => this.#pollTarget(record)));
    const results = await this.#watch.listen(targets);
    clearTimeout(this.#nextPoll);
    if (targets.length > 0 && !this.#isClosed)
      this.#nextPoll = setTimeout(() => void this.#pollBetween(), this.#watch.pause).unref();
    return results;
  }

  /** A controller at rest reconciles too rarely to notice a hang in time. If the poll fails, a reconciliation reports why. */
  async #pollBetween(): Promise<void> {
    const silent = await this.#poll().then(silentIds, () => undefined);
    if (silent !== this.#silent) this.#deps.wake();
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#nextPoll);
  }

  activity(): Record<string, HandoffActivity> {
    const services = Object.keys(this.#deps.tables.all());
    return Object.fromEntries(services.map((service) => [service, this.#coordinator.activity(service)]));
  }

  /**
   * Sends the active table to an instance.
   * @throws OperationError when the instance does not accept it
   */
  async tell(service: string, id: string): Promise<void> {
    const table = this.#deps.tables.get(service);
    const record = this.#deps.table.get(id);
    if (isReplicated(table) && record !== undefined)
      await this.#coordinator.tell(table, addresses(record).url);
  }

  /** Activates a table that needs no handoff. */
  async publish(table: ReplicatedTable, reason: string): Promise<void> {
    const { tables } = this.#deps;
    this.#coordinator.interrupt(table.service);
    try {
      const delivered = await this.#coordinator.publish(table, this.#store(reason));
      await delivered();
    } catch (error) {
      const active = tables.get(table.service);
      // It is not a failure if a handoff has superseded this table. Failing would delay the next table, which users may
      // be waiting for.
      if (active === table || table.epoch > (active?.epoch ?? 0)) throw error;
    }
  }

  /** @throws OperationError when no slot was moved; the next table unfreezes the slots that were frozen */
  async handOff(order: HandoffStep): Promise<void> {
    const { service, epoch, reason } = order;
    const active = this.#deps.tables.get(service);
    if (!isReplicated(active) || active.epoch !== epoch - 1)
      throw new OperationError(`the owner table of ${service} has changed meanwhile`);
    await this.#coordinator.handOff(order, active, this.#store(reason));
  }

  #store(reason: string): StoreTable {
    return ({ table, encodings }) => this.#deps.tables.publish(table, reason, encodings.changes);
  }

  /**
   * Tells the instances that the application is shutting down, so that they do not wait for another instance to take
   * their sessions.
   */
  async announceShutdown(): Promise<void> {
    const tables = Object.values(this.#deps.tables.all()).filter(isReplicated);
    const owned = tables.filter(({ members }) => members.length > 0);
    // If this fails, the instances just exit later, when their `stop` time is over.
    const released = owned.map((table) => this.publish(unownedTable(table), 'the application ends'));
    await Promise.allSettled(released);
  }

  /** Returns the running instances with handoff. Database processes also have a second port, but no service. */
  #records(): ProcessRecord[] {
    return this.#deps.table
      .all()
      .filter(
        ({ service, sessionPort, exitedAt }) =>
          service !== undefined && sessionPort !== undefined && exitedAt === undefined,
      );
  }

  async #pollTarget(record: ProcessRecord): Promise<PollTarget> {
    const { id, url } = addresses(record);
    const { mark: runId, service = '', identity } = record;
    const newest = (): number => this.#deps.tables.get(service)?.epoch ?? 0;
    const starved = identity === undefined ? 0 : runQueueWaitMs(identity.pid);
    return { id, runId, url, token: await this.#token(service), newest, starved };
  }

  async hasSession(service: string, instance: string, key: string): Promise<boolean | undefined> {
    const record = this.#records().find(({ id }) => id === instance);
    if (record === undefined) return undefined;
    const { path, timeoutMs, ...request } = findRequest(key, await this.#token(service));
    return fetch(`${addresses(record).url}${path}`, { ...request, signal: AbortSignal.timeout(timeoutMs) })
      .then(async (response) => isFound(await response.text()))
      .catch(() => undefined);
  }

  async #token(service: string): Promise<string> {
    const known = this.#tokens.get(service);
    if (known !== undefined) return known;
    const token = await sessionToken(this.#deps.state, service);
    this.#tokens.set(service, token);
    return token;
  }
}

function silentIds(results: ReadonlyMap<string, PollResult>): string {
  return [...results].flatMap(([id, { isSilent }]) => (isSilent ? id : [])).join();
}

function addresses({ id, host, port, sessionPort }: ProcessRecord): Omit<Member, 'incarnation'> {
  return { id, url: `http://${host}:${sessionPort ?? 0}`, http: `http://${host}:${port}` };
}
