/** Two sites with the real backup process, under kills, power cuts, partitions from the store and promotions. */
import assert from 'node:assert/strict';
import { sleep } from '../../../src/base/sleep.ts';
import { randomFrom, type Random } from '../../support/random.ts';
import { History, endOf } from '../../../src/backup/archive/history.ts';
import { replay, SimulatedMachine } from './simulated-machine.ts';
import { VirtualTime, SimulatedProcess } from '../../simulation/virtual-time.ts';
import type { SiteRequest, SiteResult } from '../../../src/backup/site/requests.ts';
import { ArchiveClock } from '../../../src/backup/archive/archive-clock.ts';
import { messageOf } from '../../../src/base/errors.ts';
import { nextRestoreNumber } from '../../../src/backup/restore/restore-data.ts';
import { SimulatedStore } from './simulated-store.ts';
import { MemoryStore } from '../made-up-log.ts';
import { positionAt } from '../../../src/backup/site/position.ts';
import { SiteService } from '../../../src/backup/site/site-service.ts';
import { readOnly, type ObjectStore } from '../../../src/backup/store/object-store.ts';

export const SITE_FAULTS = [
  'planned',
  'interrupted',
  'lost',
  'partitioned',
  'outage',
  'gap',
  'misdirected',
  'abandoned',
] as const;
export type SiteFault = (typeof SITE_FAULTS)[number];

class Site {
  readonly machine: SimulatedMachine;
  readonly store: SimulatedStore;
  readonly #time: VirtualTime;
  #running: { process: SimulatedProcess; service: SiteService } | undefined;

  constructor(name: string, time: VirtualTime, store: SimulatedStore) {
    [this.machine, this.store, this.#time] = [new SimulatedMachine(name, time, store), store, time];
  }

  get status() {
    return this.#running?.service.status();
  }

  start(store: ObjectStore = this.store): void {
    const {
      work: { installation },
      database,
      clocks,
    } = this.machine;
    const [process, clock] = [new SimulatedProcess(), new ArchiveClock(clocks)];
    const settings = { ...installation.settings, site: {} };
    const service = new SiteService({ ...installation, settings }, () => undefined, {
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

  /** Its database restarts too. */
  cutPower(): void {
    this.kill();
    this.machine.database.isClosed = true;
  }

  /** Returns undefined if the request has failed, or the process was killed. */
  async ask(request: SiteRequest): Promise<SiteResult | undefined> {
    const { process, service } = this.#running ?? assert.fail();
    const outcome: (SiteResult | undefined)[] = [];
    this.#time.after(
      0,
      async () =>
        outcome.push(await service.site(request, new AbortController().signal).catch(() => undefined)),
      process,
    );
    for (const end = this.#time.now + 600_000; outcome.length === 0 && process.isAlive; await sleep(20))
      assert.ok(this.#time.now < end, `${request.kind} hangs`);
    return outcome[0];
  }

  async promote(isForced: boolean): Promise<boolean> {
    if (await this.ask({ kind: 'release', isForced }))
      await this.ask({ kind: 'promote', isForced, holdsMigrations: false });
    return this.status?.site?.role === 'primary';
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
    [this.#time, this.#random] = [time, randomFrom(seed)];
    const site = (name: string): Site =>
      new Site(name, time, new SimulatedStore(this.#objects, this.#random));
    [this.#primary, this.#replica] = [site('east'), site('west')];
  }

  static async run(seed: number, faults: readonly SiteFault[]): Promise<void> {
    using time = new VirtualTime();
    const story = new SitesStory(time, seed);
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

  async #live(faults: readonly SiteFault[]): Promise<void> {
    this.#primary.start();
    await this.#until(() => this.#primary.status?.state === 'ready');
    this.#replica.start();
    await this.#check();
    for (const fault of faults) {
      await this[fault]();
      await this.#check();
    }
  }

  async #until(isSo: () => boolean | Promise<boolean>): Promise<void> {
    for (const end = this.#time.now + 300_000; !(await isSo()); await sleep(500))
      assert.ok(
        this.#time.now < end,
        `it stays ${JSON.stringify([this.#primary.status, this.#replica.status])}`,
      );
  }

  async #check(): Promise<void> {
    const [primary, replica] = [this.#primary, this.#replica];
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

  async #promote(isForced: boolean): Promise<void> {
    await this.#until(() => this.#replica.promote(isForced));
    [this.#primary, this.#replica] = [this.#replica, this.#primary];
  }

  planned(): Promise<void> {
    return this.#promote(false);
  }

  /** One of the two is hit at one of its next changes of the store, or shortly after. */
  async interrupted(): Promise<void> {
    const victim = this.#random.pick([this.#primary, this.#replica]);
    const harm = this.#random.pick([
      () => victim.kill(),
      () => victim.cutPower(),
      () => void (victim.store.state = 'away'),
      () => void (victim.store.state = 'lossy'),
    ]);
    let left = Math.floor(14 * this.#random.next());
    victim.store.onChange = () => void (left-- === 0 && harm());
    await this.#replica.promote(false);
    [victim.store.state, left] = ['up', -1];
    victim.start();
    await this.#promote(false);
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
    [this.#primary.store.state, this.#maySplit] = ['away', true];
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

  /** The command is killed between its steps, and is run at the former primary site instead. */
  async abandoned(): Promise<void> {
    assert.ok(await this.#replica.ask({ kind: 'release', isForced: false }));
    await sleep(35_000);
    assert.match(this.#primary.status?.problem ?? '', /no site takes writes.*holdfast site promote$/);
    assert.ok(await this.#primary.promote(false));
  }

  async gap(): Promise<void> {
    this.#primary.kill();
    await sleep(3_000);
    this.#primary.machine.database.purge();
    this.#primary.start();
  }
}
