/**
 * The hand-over of sessions for one application on a cluster. It asks instances for their state, tells them tables, and
 * moves slots in the background. Its memory only saves time. The tables are stored in the cluster, and each write has the
 * version of the table before it as its precondition.
 */
import { defined } from '../../base/defined.ts';
import { OperationError } from '../../base/errors.ts';
import { sleep } from '../../base/sleep.ts';
import { tableOfNobody } from '../../routing/hand-over/after-hand-over.ts';
import { encodeCompact } from '../../routing/hand-over/compact-table.ts';
import { isCopied } from '../../routing/hand-over/copied-table.ts';
import type { HandOver } from '../../routing/hand-over/next-change.ts';
import { SessionWatch, type Heard } from '../../routing/hand-over/session-watch.ts';
import type { OwnerTable } from '../../routing/owner-table.ts';
import { decodeStoredText, TABLE_KEY } from '../../routing/router/published-structure.ts';
import type { Member } from '../../protocol/told-table.ts';
import { HandOverWork, type StoreTable } from '../hand-over-work.ts';
import { leavingMembers } from '../leaving-members.ts';
import type { HandOverActivity, InstanceObservation } from '../observation.ts';
import type { PublishTableStep, SessionStep } from '../step.ts';
import { ConnectionWatch } from './connection-watch.ts';
import { digestOf, listenedTo, sessionOf, stillThere, type ListenedPod } from './heard-instances.ts';
import { MemberFates } from './member-fates.ts';
import { PORTS } from './objects/names.ts';
import type { ConfigMap, Pod } from './observe/kinds.ts';

/** For this time a table that was written here counts as in force, although the cache does not show it yet; ms. */
const UNSEEN_MS = 5_000;
/** How long Kubernetes may take to tell the instances of a removed application to end; ms. */
const ENDING_MS = 60_000;
/** The pause before a failed step is planned again, or a missing instance is looked for again; ms. */
const AGAIN_MS = 500;

/** A table, and the version of the object that it is in. */
interface Stored {
  readonly table: OwnerTable;
  readonly version: string | undefined;
  /** When it was written here; ms of a clock that never goes back. */
  readonly writtenAt?: number;
}

export interface SessionInput {
  readonly instances: readonly InstanceObservation[];
  readonly pods: readonly Pod[];
  /** The token of each service that hands sessions over; undefined while it has none. */
  readonly tokens: Readonly<Record<string, string | undefined>>;
}

export interface SeenSessions {
  readonly instances: InstanceObservation[];
  readonly handOvers: Record<string, HandOverActivity>;
}

export interface WrittenTable {
  readonly table: OwnerTable;
  /** Why the table changed, for people. */
  readonly reason: string;
  /** The stored form of the table, if it has been computed already. */
  readonly stored?: object;
}

/** Writes a table into the cluster. @returns its version. @throws KubeApiError when it is not the next one of `version` */
export type WriteTable = (next: WrittenTable, version: string | undefined) => Promise<string | undefined>;

export interface AppSessionsParts {
  /** Another round is due. */
  readonly wake: () => void;
  /** Whether this controller may still change anything. */
  readonly mayAct: () => boolean;
  readonly onError: (error: unknown) => void;
}

export class AppSessions {
  readonly #parts: AppSessionsParts;
  readonly #watch = new SessionWatch();
  readonly #work: HandOverWork;
  /** A process that dies is noticed at once. */
  readonly #connections = new ConnectionWatch(() => void this.pulse());
  /** The newest known table of each service. */
  #stored = new Map<string, Stored>();
  /** The tables that the current round has planned with. */
  #planned: ReadonlyMap<string, Stored> = new Map();
  #tokens: SessionInput['tokens'] = {};
  #listened: readonly ListenedPod[] = [];
  readonly #members = new MemberFates();
  /** What the last round knew of the instances. */
  #known = '';
  #isUnsettled = false;

  constructor(parts: AppSessionsParts) {
    this.#parts = parts;
    this.#work = new HandOverWork({
      token: (service) => Promise.resolve(this.#token(service)),
      storedForm: encodeCompact,
      urls: (service) => this.#listened.filter((one) => one.service === service).map(({ url }) => url),
    });
  }

  /** The tables in force, from the ConfigMaps of a round. Damaged tables are left out. */
  tables(maps: readonly ConfigMap[], decode = decodeStoredText): Record<string, OwnerTable> {
    const now = performance.now();
    const seen = new Map(
      maps.flatMap((map) => this.#read(map, decode)).map((stored) => [stored.table.service, stored] as const),
    );
    for (const [service, own] of this.#stored) {
      const isLate = own.table.epoch > (seen.get(service)?.table.epoch ?? 0);
      if (isLate && now - (own.writtenAt ?? -Infinity) < UNSEEN_MS) seen.set(service, own);
    }
    this.#stored = seen;
    this.#planned = new Map(seen);
    return Object.fromEntries([...seen].map(([service, { table }]) => [service, table]));
  }

  #read({ data, metadata: { resourceVersion } }: ConfigMap, decode: typeof decodeStoredText): Stored[] {
    const text = data?.[TABLE_KEY];
    if (text === undefined) return [];
    // Decoding a table is slow, and most rounds see the same table as the round before.
    for (const known of this.#stored.values())
      if (known.version !== undefined && known.version === resourceVersion) return [known];
    try {
      return [{ table: decode(text), version: resourceVersion }];
    } catch (error) {
      if (error instanceof OperationError) return [];
      throw error;
    }
  }

  /** Adds to each instance what it says of its sessions, and reports the hand-overs that are under way. */
  async observe({ instances, pods, tokens }: SessionInput): Promise<SeenSessions> {
    this.#tokens = tokens;
    this.#listened = instances.flatMap((instance) => listenedTo(instance, tokens[instance.service]));
    this.#follow();
    const heard = await this.#listen();
    this.#known = digestOf(heard);
    const members = [...this.#stored.values()].flatMap((stored) => membersOf(stored));
    this.#members.note(heard, pods, members);
    const known = instances.map((instance) => stillThere(instance, heard.get(instance.id)));
    const present = new Set(known.filter(({ state }) => state !== 'dead').map(({ id }) => id));
    const services = Object.keys(tokens);
    const fates = new Map(
      services.map((service) => {
        const members = membersOf(this.#planned.get(service));
        return [service, this.#members.of(members, pods, present)];
      }),
    );
    const seen = known.map((instance) => {
      const about = heard.get(instance.id);
      const ofService = fates.get(instance.service);
      if (about === undefined || ofService === undefined) return instance;
      const session = sessionOf(instance, about, ofService);
      return session === undefined ? instance : { ...instance, session };
    });
    for (const [service, { table }] of this.#stored)
      if (isCopied(table)) this.#work.giveWay(service, leavingMembers(table, seen));
    const handOvers = [...fates].map(([service, ofService]) => {
      const missing = this.#members.missing(ofService, seen);
      const activity = this.#work.activity(service);
      // A round must plan nothing when another table has come into force since it began.
      const isBusy = activity.isBusy || this.#stored.get(service) !== this.#planned.get(service);
      return [service, { ...activity, isBusy, missing }] as const;
    });
    // The end of a step starts a round. That round may still see the pause after the step, and no event marks the end of the pause.
    this.#isUnsettled = handOvers.some(
      ([, { isBusy, isPublishing, missing, postponed }]) =>
        isBusy || isPublishing || missing.length > 0 || postponed.length > 0,
    );
    return { instances: seen, handOvers: Object.fromEntries(handOvers) };
  }

  /**
   * Carries a step out. A published table is stored when this resolves. Everything else goes on in the background.
   * @throws what `write` throws
   */
  async apply(step: SessionStep, write: WriteTable): Promise<void> {
    this.#isUnsettled = true;
    switch (step.kind) {
      case 'publish-table':
        if (!isCopied(step.table)) return;
        this.#work.interrupt(step.table.service);
        this.#goOn((await this.#work.publish(step.table, this.#store(step, write)))());
        return;
      case 'tell-table':
        return this.#tell(step.service, step.id);
      case 'hand-over': {
        const inForce = this.#planned.get(step.service)?.table;
        if (!isCopied(inForce) || inForce.epoch !== step.epoch - 1) return;
        this.#goOn(this.#work.handOver(step, inForce, this.#store(step, write)));
      }
    }
  }

  #tell(service: string, id: string): void {
    const table = this.#stored.get(service)?.table;
    const url = this.#listened.find((one) => one.id === id)?.url;
    if (isCopied(table) && url !== undefined) this.#goOn(this.#work.tell(table, url));
  }

  #goOn(work: Promise<void>): void {
    const { onError, wake } = this.#parts;
    const over = work.catch(async (error: unknown) => {
      onError(error);
      await sleep(AGAIN_MS, undefined, { ref: false });
    });
    void over.then(wake);
  }

  /** A table is stored only in place of the table that it was made from. The first table of a step replaces the planned one. */
  #store(step: PublishTableStep | HandOver, write: WriteTable): StoreTable {
    const isHandOver = step.kind === 'hand-over';
    const service = isHandOver ? step.service : step.table.service;
    let from = this.#planned.get(service);
    return async ({ table, stored }) => {
      if (!this.#parts.mayAct()) throw new OperationError('another controller may lead by now');
      const version = await write({ table, reason: step.reason, ...defined({ stored }) }, from?.version);
      from = { table, version, writtenAt: performance.now() };
      const known = this.#stored.get(service)?.table.epoch ?? 0;
      if (table.epoch > known) this.#stored.set(service, from);
    };
  }

  #follow(): void {
    const places = this.#listened.map(({ life, host }) => [life, { host, port: PORTS.sessions }] as const);
    this.#connections.follow(new Map(places));
  }

  /**
   * The application was removed. When all its instances are ending, this tells them not to wait for another instance to
   * take their sessions. It does nothing when the instances were left running on purpose.
   */
  async end(): Promise<void> {
    const giveUp = performance.now() + ENDING_MS;
    while (this.#listened.length > 0 && performance.now() < giveUp) {
      const heard = await this.#listen();
      const isOver = ({ id }: ListenedPod): boolean => {
        const { answer, isRefused = false } = heard.get(id) ?? {};
        return isRefused || answer?.leaving === true;
      };
      if (this.#listened.every(isOver)) {
        await this.#release();
        break;
      }
      await sleep(AGAIN_MS, undefined, { ref: false });
    }
    this.close();
  }

  /** These tables are told but not stored, because their ConfigMaps are gone. */
  async #release(): Promise<void> {
    const released = [...this.#stored.values()].map(async ({ table }) => {
      if (!isCopied(table)) return;
      const told = await this.#work.publish(tableOfNobody(table), () => Promise.resolve());
      await told();
    });
    await Promise.allSettled(released);
  }

  /** Closes the connections to the instances. */
  close(): void {
    this.#listened = [];
    this.#follow();
  }

  /** Asks the instances between rounds, and starts a round when an answer has changed. */
  async pulse(): Promise<void> {
    if (this.#listened.length === 0) return;
    this.#follow();
    if (digestOf(await this.#listen()) !== this.#known) this.#parts.wake();
  }

  #listen(): Promise<ReadonlyMap<string, Heard>> {
    const newest = (service: string): number => this.#stored.get(service)?.table.epoch ?? 0;
    return this.#watch.listen(this.#listened.map((one) => ({ ...one, newest: () => newest(one.service) })));
  }

  /** How soon the next round is due even without an event; ms. */
  get pause(): number | undefined {
    return this.#isUnsettled ? AGAIN_MS : undefined;
  }

  #token(service: string): string {
    const token = this.#tokens[service];
    if (token === undefined) throw new OperationError(`the instances of ${service} have no token yet`);
    return token;
  }
}

function membersOf(stored: Stored | undefined): readonly Member[] {
  const table = stored?.table;
  return isCopied(table) ? table.members : [];
}
