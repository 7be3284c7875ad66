/** Two sites with the real backup process, under kills, power cuts, partitions from the store and promotions. */
import assert from 'node:assert/strict';
import { messageOf, sleep } from '@holdfast/base';
import { randomFrom, type Random } from '@holdfast/testing/random';
import { History, endOf } from '../../src/archive/history.ts';
import { replay, SimulatedMachine } from './simulated-machine.ts';
import { VirtualTime, SimulatedProcess } from '@holdfast/testing/virtual-time';
import { isOpen, type SiteRequest, type SiteResult, type StoredPromotion } from '../../src/site/requests.ts';
import { ArchiveClock } from '../../src/archive/archive-clock.ts';
import { nextRestoreNumber } from '../../src/restore/restore-data.ts';
import { SimulatedStore } from './simulated-store.ts';
import { MemoryStore } from '../made-up-log.ts';
import { positionAt } from '../../src/site/position.ts';
import { REQUEST } from '../../src/archive/promotion-requests.ts';
import { SiteService } from '../../src/site/site-service.ts';
import { readOnly, type ObjectStore } from '../../src/store/object-store.ts';

export const SITE_FAULTS = [
  'planned',
  'interrupted',
  'lost',
  'partitioned',
  'outage',
  'gap',
  'misdirected',
  'abandoned',
  'granted late',
  'changed',
] as const;
export type SiteFault = (typeof SITE_FAULTS)[number];

class Site {
  readonly machine: SimulatedMachine;
  readonly store: SimulatedStore;
  /** The value of the application's secret, and whether the ledger's checkpoints were set for the stored request. */
  secret = 0;
  hasCheckpoints = false;
  #stored = 'null';
  #orders = 0;
  readonly #time: VirtualTime;
  #running: { process: SimulatedProcess; service: SiteService } | undefined;

  constructor(name: string, time: VirtualTime, store: SimulatedStore) {
    this.machine = new SimulatedMachine(name, time, store);
    this.store = store;
    this.#time = time;
  }

  get status() {
    return this.#running?.service.status();
  }

  get promotion(): StoredPromotion | undefined {
    return (JSON.parse(this.#stored) as StoredPromotion | null) ?? undefined;
  }

  get takesWrites(): boolean {
    return !this.machine.database.isClosed;
  }

  /** A process can be killed on either side of a local write too. */
  async #change(change: () => void): Promise<void> {
    this.store.onChange('local');
    await sleep(1);
    change();
    this.store.onChange('local');
    await sleep(1);
  }

  start(store: ObjectStore = this.store): void {
    const {
      work: { installation },
      database,
      clocks,
    } = this.machine;
    const process = new SimulatedProcess();
    const clock = new ArchiveClock(clocks);
    const settings = { ...installation.settings, site: {} };
    const promotion = {
      read: async () => this.#stored,
      write: (text: string) => this.#change(() => (this.#stored = text)),
      setCheckpoints: () => this.#change(() => (this.hasCheckpoints = true)),
    };
    const readState = async () => ({ generated: { 'web.TOKEN': String(this.secret) }, checkpoints: {} });
    const service = new SiteService({ ...installation, settings, promotion, readState }, () => undefined, {
      clock,
      open: async (source) => this.machine.open(source?.isReadOnly === true ? readOnly(store) : store, clock),
      async seed({ history, plan, keepsReplaced }, work) {
        const { archive, head } = history;
        const rows = await replay(archive, await history.routes(plan.point));
        const position = JSON.stringify(
          positionAt(await archive.header(plan.point.entry), plan.point.sequence),
        );
        const number = await nextRestoreNumber(
          archive,
          Math.max(database.data.sequence, endOf(head).sequence),
          { plan, isCopy: true },
          work,
        );
        // A restore outlasts the time after which a silent primary site is reported.
        await sleep(35_000);
        database.swapIn(rows, number);
        database.data.position = position;
        if (!keepsReplaced) database.replaced.delete(number);
      },
    });
    this.kill();
    this.#running = { process, service };
    this.#time.after(0, () => service.run(new AbortController().signal), process);
  }

  kill(): void {
    if (this.#running !== undefined) this.#running.process.isAlive = false;
  }

  freeze(isFrozen: boolean): void {
    this.#time.freeze(this.#running?.process ?? assert.fail(), isFrozen);
  }

  /** Its database restarts too. */
  cutPower(): void {
    this.kill();
    this.machine.database.isClosed = true;
  }

  /** Returns undefined if the request has failed, or the process was killed. */
  async ask(request: SiteRequest, signal = new AbortController().signal): Promise<SiteResult | undefined> {
    const { process, service } = this.#running ?? assert.fail();
    const outcome: (SiteResult | undefined)[] = [];
    this.#time.after(
      0,
      async () => outcome.push(await service.site(request, signal).catch(() => undefined)),
      process,
    );
    for (const end = this.#time.now + 600_000; outcome.length === 0 && process.isAlive; await sleep(20))
      assert.ok(this.#time.now < end, `${request.kind} hangs`);
    return outcome[0];
  }

  /** The command is killed as soon as it has sent its request. Returns whether that was stored. */
  async request(isForced: boolean): Promise<boolean> {
    const { inspection } = (await this.ask({ kind: 'inspect', identities: [] })) ?? {};
    if (inspection === undefined) return false;
    const { turn, state } = inspection;
    const id = `${this.machine.name} ${(this.#orders += 1)}`;
    this.secret = Number(state?.generated['web.TOKEN']);
    this.hasCheckpoints = false;
    const checked = { secrets: inspection.checked.secrets };
    const order = { id, isForced, turn, checked, holdsMigrations: false, hasLedger: true };
    await this.ask({ kind: 'promote', order }, AbortSignal.abort());
    return this.promotion?.id === id;
  }
}

export class SitesStory {
  readonly #time: VirtualTime;
  readonly #random: Random;
  readonly #objects = new MemoryStore();
  /** The acknowledged rows that have not been reported as lost. */
  #rows: string[] = [];
  #primary: Site;
  #replica: Site;
  #maySplit = false;

  private constructor(time: VirtualTime, seed: number) {
    this.#time = time;
    this.#random = randomFrom(seed);
    const site = (name: string): Site =>
      new Site(name, time, new SimulatedStore(this.#objects, this.#random));
    this.#primary = site('east');
    this.#replica = site('west');
  }

  static async run(
    seed: number,
    faults: readonly (SiteFault | 'killed at each step')[],
    isLocked = false,
  ): Promise<void> {
    using time = new VirtualTime();
    const story = new SitesStory(time, seed);
    story.#objects.isLocked = () => isLocked;
    let outcome: { error?: unknown } | undefined;
    time.after(0, () =>
      Promise.race([story.#write(), story.#live(faults)]).then(
        () => (outcome = {}),
        (error: unknown) => (outcome = { error }),
      ),
    );
    await time.until(() => outcome !== undefined);
    if (outcome?.error !== undefined)
      throw new Error(`seed ${seed}, ${faults.join()}: ${messageOf(outcome.error)}`, {
        cause: outcome.error,
      });
  }

  /** The application writes wherever it can. */
  async #write(): Promise<never> {
    for (let count = 0; ; await sleep(600 * this.#random.next())) {
      const open = [this.#primary, this.#replica].filter(({ machine }) => !machine.database.isClosed);
      assert.ok(open.length < 2 || this.#maySplit, 'two sites take writes');
      for (const { machine } of open) {
        this.#rows.push(`row-${(count += 1)}`);
        machine.database.write(`row-${count}`);
      }
    }
  }

  async #live(faults: readonly (SiteFault | 'killed at each step')[]): Promise<void> {
    this.#primary.start();
    await this.#until(() => this.#primary.status?.state === 'ready');
    this.#replica.start();
    await this.#check();
    for (const fault of faults) {
      await this[fault]();
      await this.#check();
    }
  }

  async #until(isSo: () => boolean | Promise<boolean>, interval = 500): Promise<void> {
    for (const end = this.#time.now + 300_000; !(await isSo()); await sleep(interval))
      assert.ok(
        this.#time.now < end,
        `it stays ${JSON.stringify([this.#primary, this.#replica].map(({ status, promotion }) => [status, promotion]))}`,
      );
  }

  async #check(): Promise<void> {
    const primary = this.#primary;
    const replica = this.#replica;
    await this.#until(() => [primary, replica].every(({ status }) => status?.state === 'ready'));
    const rows = [...this.#rows];
    assert.deepEqual(
      primary.machine.database.data.rows,
      rows,
      'the primary site has other rows than were acknowledged',
    );
    await this.#until(() => replica.machine.database.data.rows.length > rows.length);
    assert.deepEqual(
      replica.machine.database.data.rows.slice(0, rows.length),
      rows,
      'the replica has other rows',
    );
    // The oldest route leads through every promotion that retention has left.
    const history = await History.read(primary.machine.open(this.#objects));
    const restored = await replay(history.archive, (await history.routes(endOf(history.head))).slice(-1));
    assert.deepEqual(restored.slice(0, rows.length), rows, 'a restore has other rows');
  }

  /** Waits, without any command, until the request has ended and one site takes writes. Returns whether that is the former replica. */
  async #outcome(): Promise<boolean> {
    const former = this.#primary;
    const next = this.#replica;
    const hasSucceeded = (): boolean => next.promotion?.ended?.reason === undefined;
    await this.#until(() => !isOpen(next.promotion) && (hasSucceeded() ? next : former).takesWrites);
    if (!hasSucceeded()) return false;
    assert.ok(next.hasCheckpoints, 'the ledger starts without its checkpoints');
    this.#primary = next;
    this.#replica = former;
    return true;
  }

  async #promote(isForced: boolean): Promise<void> {
    await this.#until(async () => (await this.#replica.request(isForced)) && this.#outcome());
  }

  planned(): Promise<void> {
    return this.#promote(false);
  }

  /**
   * Hits a site at one of its next changes during a planned promotion, and restarts it.
   * @returns whether the promotion had that many
   */
  async #hit(victim: Site, step: number, harm: () => void, downtime: number): Promise<boolean> {
    let left = step;
    victim.store.onChange = () => {
      left -= 1;
      if (left === -1) harm();
    };
    const isStored = await this.#replica.request(false);
    await this.#until(() => left < 0 || !isOpen(this.#replica.promotion));
    const wasHit = left < 0;
    left = -1;
    await sleep(downtime);
    victim.store.state = 'up';
    victim.start();
    if (isStored) await this.#outcome();
    return wasHit;
  }

  async interrupted(): Promise<void> {
    const victim = this.#random.pick([this.#primary, this.#replica]);
    const harm = this.#random.pick([
      () => victim.kill(),
      () => victim.cutPower(),
      () => {
        victim.store.state = 'away';
      },
      () => {
        victim.store.state = 'lossy';
      },
    ]);
    await this.#hit(
      victim,
      Math.floor(16 * this.#random.next()),
      harm,
      this.#random.pick([0, 5_000, 70_000]),
    );
  }

  /** A restart alone fails no request that has been stored. */
  async 'killed at each step'(): Promise<void> {
    for (const role of ['replica', 'primary'])
      for (let step = 0, wasHit = true; wasHit; step += 1) {
        const next = this.#replica;
        const victim = role === 'replica' ? this.#replica : this.#primary;
        wasHit = await this.#hit(victim, step, () => victim.kill(), 0);
        assert.equal(next.promotion?.ended?.reason, undefined, `the ${role} was killed at step ${step}`);
        await this.#until(() => this.#replica.status?.site?.state === 'following');
      }
  }

  /** The primary site hangs just before its release, until the replica has given up. */
  async 'granted late'(): Promise<void> {
    const former = this.#primary;
    const next = this.#replica;
    former.store.onChange = () => {
      if (former.machine.database.data.position) former.freeze(true);
    };
    assert.ok(await next.request(false));
    await this.#until(() => !isOpen(next.promotion));
    assert.match(next.promotion?.ended?.reason ?? '', /does not respond/);
    former.store.onChange = () => undefined;
    former.freeze(false);
    await this.#until(() => next.takesWrites);
    assert.ok(await this.#outcome());
  }

  /** A secret is set after the replica has adopted the secrets, too late for it to notice by itself. */
  async changed(): Promise<void> {
    const former = this.#primary;
    const next = this.#replica;
    assert.ok(await next.request(false));
    await this.#until(() => this.#objects.has(REQUEST), 5);
    former.secret += 1;
    assert.equal(await this.#outcome(), false, 'a site was promoted with outdated secrets');
    assert.equal(next.promotion?.ended?.isOutdated, true);
    await this.#promote(false);
    assert.equal(next.secret, former.secret);
  }

  async lost(): Promise<void> {
    this.#primary.cutPower();
    await this.#promote(true);
    this.#replica.store.state = 'away';
    this.#replica.start();
    await sleep(10_000);
    await this.#return();
  }

  async partitioned(): Promise<void> {
    this.#primary.store.state = 'away';
    this.#maySplit = true;
    await sleep(3_000);
    await this.#promote(true);
    await sleep(3_000);
    await this.#return();
  }

  /** The former primary site reports exactly the rows that are missing, and keeps them. */
  async #return(): Promise<void> {
    const former = this.#replica;
    former.store.state = 'up';
    await sleep(5_000);
    this.#maySplit = false;
    await sleep(1_000);
    await this.#until(() => former.status?.site?.state === 'diverged');
    const lost = this.#rows.filter((row) => !this.#primary.machine.database.data.rows.includes(row));
    assert.match(
      former.status?.problem ?? '',
      new RegExp(`has ${lost.length} transaction`),
      'a loss was not reported',
    );
    assert.equal((await former.ask({ kind: 'follow' }))?.status.state, 'ready');
    const kept = [...former.machine.database.replaced.values()].flatMap(({ rows }) => rows);
    assert.deepEqual(
      lost.filter((row) => !kept.includes(row)),
      [],
      'the only copy was deleted',
    );
    this.#rows = this.#rows.filter((row) => !lost.includes(row));
  }

  async outage(): Promise<void> {
    const sites = [this.#primary, this.#replica];
    for (const { store } of sites) store.state = 'away';
    for (const site of sites) site.start();
    await sleep(20_000);
    assert.equal(
      this.#primary.machine.database.isClosed,
      false,
      'an outage of the store has stopped the application',
    );
    for (const { store } of sites) store.state = 'up';
  }

  /** The replica is given a location without an archive. */
  async misdirected(): Promise<void> {
    this.#replica.start(new MemoryStore());
    await sleep(10_000);
    assert.match(this.#replica.status?.problem ?? '', /has no archive/);
    this.#replica.start();
  }

  /** The replica is lost after the primary site has stopped for it, so that one is promoted again. */
  async abandoned(): Promise<void> {
    const former = this.#primary;
    const next = this.#replica;
    next.store.onChange = () => {
      if (!former.takesWrites) next.kill();
    };
    assert.ok(await next.request(false));
    await sleep(45_000);
    assert.match(former.status?.problem ?? '', /no site takes writes.*holdfast site promote$/);
    next.store.onChange = () => undefined;
    assert.ok(await former.request(false));
    await this.#until(() => former.takesWrites);
    next.start();
    await sleep(5_000);
    assert.match(
      next.promotion?.ended?.reason ?? '',
      /another site has been promoted/,
      'the request is left open',
    );
  }

  async gap(): Promise<void> {
    this.#primary.kill();
    await sleep(3_000);
    this.#primary.machine.database.purge();
    this.#primary.start();
  }
}
