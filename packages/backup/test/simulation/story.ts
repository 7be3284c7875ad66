/**
 * The life of one archive under the faults of docs/operations/backups.md, and the checks of its promises. The expected rows come from the
 * database's own history, and never from the archive.
 */
import assert from 'node:assert/strict';
import { messageOf, sleep, UserError } from '@holdfast/base';
import { DamagedArchive } from '../../src/archive/archive.ts';
import { mergedName, RANGE_ENTRIES, rangeOf } from '../../src/archive/format.ts';
import { History } from '../../src/archive/history.ts';
import { findMissing } from '../../src/archive/holes.ts';
import { mergeRange } from '../../src/archive/merge-log.ts';
import { holdArchive } from '../../src/archive/retention.ts';
import { takeOver, takeOverLater } from '../../src/archive/take-over.ts';
import { shownWindows } from '../../src/archive/windows.ts';
import { provesUndo, discardEarlier, endOfReplaced, undoTo } from '../../src/restore/replaced-data.ts';
import { parseTarget, type RestoreTarget } from '../../src/restore/restore-target.ts';
import { SimulatedProcess, VirtualTime } from '@holdfast/testing/virtual-time';
import { randomFrom, type Random } from '@holdfast/testing/random';
import { MemoryStore } from '../made-up-log.ts';
import { KEEP, SimulatedMachine } from './simulated-machine.ts';
import { SimulatedStore } from './simulated-store.ts';

const SECOND = 1_000;
const MINUTE = 60_000;
const HOUR = 3_600_000;
const DAY = 86_400_000;

export const FAULTS = [
  'idle',
  'slow',
  'excursion',
  'jump',
  'kill',
  'downtime',
  'outage',
  'purge',
  'damage',
  'clone',
  'rollback',
  'restore',
  'loss',
] as const;
/** A merge needs a whole range of entries, which takes too long to be drawn at random. */
export type Fault = (typeof FAULTS)[number] | 'merge';

/** A time that a user has noted, well apart from any write. */
interface Mark {
  readonly time: number;
  readonly rows: readonly string[];
  /** The application's running time by then. */
  readonly age: number;
  /** A fault has made it impossible to restore. */
  isLost: boolean;
}

export class Story {
  readonly events: string[] = [];
  /** How many restores were compared with the expected rows, how many were refused for a good reason, and how many ranges were merged. */
  readonly counts = { exact: 0, refused: 0, merged: 0 };
  readonly #time: VirtualTime;
  readonly #random: Random;
  readonly #objects = new MemoryStore();
  readonly #store: SimulatedStore;
  readonly #marks: Mark[] = [];
  #machine: SimulatedMachine;
  #names = 0;
  #downtime = 0;
  /** The part of the clock's skew that will be corrected, and that the user's own watch does not have. */
  #excursion = 0;
  #hasJumped = false;
  #isDamaged = false;

  private constructor(time: VirtualTime, seed: number) {
    this.#time = time;
    this.#random = randomFrom(seed);
    this.#store = new SimulatedStore(this.#objects, this.#random);
    this.#machine = this.#newMachine();
  }

  /** @param faults a number of random faults, or the very ones */
  static async run(seed: number, faults: number | readonly Fault[]): Promise<Story> {
    using time = new VirtualTime();
    const story = new Story(time, seed);
    const chosen =
      typeof faults === 'number' ? Array.from({ length: faults }, () => story.#random.pick(FAULTS)) : faults;
    let outcome: { error?: unknown } | undefined;
    time.after(0, () =>
      story.#live(chosen).then(
        () => (outcome = {}),
        (error: unknown) => (outcome = { error }),
      ),
    );
    await time.until(() => outcome !== undefined);
    if (outcome?.error === undefined) return story;
    throw new Error(`seed ${seed}, after ${story.events.join(', ')}: ${messageOf(outcome.error)}`, {
      cause: outcome.error,
    });
  }

  async #live(faults: readonly Fault[]): Promise<void> {
    this.#machine.start();
    for (const fault of faults) {
      await this.#untilHealthy();
      await this.#work();
      this.events.push(fault);
      await this[fault]();
      await this.#untilHealthy();
      await this.#work();
      await this.#checkRestores();
    }
  }

  #newMachine(): SimulatedMachine {
    const machine = new SimulatedMachine(`machine-${(this.#names += 1)}`, this.#time, this.#store);
    machine.database.onDiscard = async (restore, { rows }) => {
      const archive = machine.open(this.#objects);
      const { end } = (await endOfReplaced(await History.read(archive, () => undefined), restore)) ?? {};
      const copy = await machine
        .read(archive, { kind: 'archive-time', time: end?.time ?? 0 })
        .catch(() => undefined);
      if (JSON.stringify(copy?.rows) !== JSON.stringify(rows))
        this.#time.fault = new Error('the only copy was deleted');
    };
    return machine;
  }

  #between(least: number, most: number): number {
    return Math.round(least + (most - least) * this.#random.next());
  }

  #write(machine = this.#machine): void {
    machine.database.write(`${machine.name}-row-${(this.#names += 1)}`);
  }

  /** Writes a few rows, and notes a time after them. */
  async #work(): Promise<Mark> {
    for (let count = this.#between(1, 3); count > 0; count -= 1) {
      this.#write();
      await sleep(this.#between(50, 900));
    }
    await sleep(1_500);
    const { clocks, database } = this.#machine;
    const mark = {
      time: clocks.wall() - this.#excursion,
      rows: database.data.rows,
      age: this.#age,
      isLost: false,
    };
    this.#marks.push(mark);
    await sleep(1_500);
    return mark;
  }

  get #age(): number {
    return this.#time.now - this.#downtime;
  }

  async #untilHealthy(): Promise<void> {
    await this.#machine.ask('flush');
    for (const end = this.#time.now + 15 * MINUTE; !this.#machine.isHealthy; await sleep(SECOND))
      assert.ok(
        this.#time.now < end,
        `the backups stay ${JSON.stringify(this.#machine.running?.service.status())}`,
      );
  }

  async idle(): Promise<void> {
    await sleep(this.#between(MINUTE, 3 * MINUTE));
  }

  /** The database responds slowly, so a row can commit between the read of the log and the response. */
  async slow(): Promise<void> {
    const machine = this.#machine;
    // An entry that was altered unnoticed would rightly make the restore below fail.
    if (this.#isDamaged) await machine.ask('takeBase');
    machine.database.latency = 600;
    for (let count = 0; count < 10; count += 1) {
      await sleep(200);
      this.#write();
    }
    assert.ok(await machine.ask('flush'));
    machine.kill();
    machine.database.latency = 0;
    const { rows } = await machine.read(machine.open(this.#objects), { kind: 'latest' });
    assert.deepEqual(rows, machine.database.data.rows, 'a flush has left rows out');
    machine.start();
  }

  /** The clock is wrong for some seconds, in which the process may restart. */
  async excursion(): Promise<void> {
    this.#excursion = this.#random.pick([2 * HOUR, -2 * HOUR, 400 * DAY, -20 * SECOND]);
    this.#machine.skew += this.#excursion;
    await this.#work();
    if (this.#random.next() < 0.5) this.#machine.kill();
    this.#machine.start();
    await this.#work();
    this.#machine.skew -= this.#excursion;
    this.#excursion = 0;
  }

  /** The machine's clock, or only that of the database, is set for good. */
  async jump(): Promise<void> {
    const ms =
      this.#random.pick([1, -1]) *
      this.#random.pick([this.#between(5 * SECOND, MINUTE), this.#between(HOUR, 90 * DAY)]);
    if (this.#random.next() < 0.3) this.#machine.databaseSkew += ms;
    else {
      this.#machine.skew = this.#machine.skew + ms;
      this.#hasJumped = true;
    }
    await sleep(SECOND);
  }

  /** Kills the backup process at a step of a base backup, or of the retention that follows it. */
  async kill(): Promise<void> {
    let steps = this.#between(1, 14);
    this.#store.onChange = () => {
      steps -= 1;
      if (steps === 0) this.#machine.kill();
    };
    void this.#machine.ask('takeBase');
    await this.#work();
    this.#store.onChange = () => undefined;
    this.#machine.kill();
    await this.#work();
    this.#machine.start();
  }

  /** The machine is off for longer than `keep`, or comes back with a clock that says so. */
  async downtime(): Promise<void> {
    const machine = this.#machine;
    const since = this.#time.now;
    await machine.ask('flush');
    machine.kill();
    await sleep(this.#random.pick([10 * MINUTE, 40 * DAY]));
    this.#downtime += this.#time.now - since;
    const error = this.#random.pick([0, 0, 400 * DAY, -400 * DAY]);
    machine.boot();
    machine.skew += error;
    this.#hasJumped ||= error > 0;
    machine.start();
    await sleep(80 * SECOND);
    machine.skew -= error;
    await sleep(SECOND);
  }

  /** The store is away or frozen. The status must say so, whatever the clocks have done. */
  async outage(): Promise<void> {
    const state = this.#random.pick(['away', 'read-only', 'lossy'] as const);
    this.#store.state = state;
    await this.#work();
    await sleep(32 * SECOND);
    assert.ok(state === 'lossy' || !this.#machine.isHealthy, 'the status hides a lag');
    await this.#work();
    this.#store.state = 'up';
  }

  /** The binary log is purged before it was archived. */
  async purge(): Promise<void> {
    await this.#machine.ask('flush');
    this.#machine.kill();
    (await this.#work()).isLost = true;
    this.#machine.database.purge();
    this.#machine.start();
  }

  /** A range of entries is merged beside the writer, by a process that may be killed. Stories are too short for it to be due. */
  async merge(): Promise<void> {
    const archive = this.#machine.open(this.#objects);
    const range = rangeOf(await archive.lastNumber());
    await using _ = await holdArchive(archive, () => this.#machine.clocks.wall());
    while ((await archive.lastNumber()) <= range.last + 1) {
      this.#write();
      await this.#machine.ask('flush');
    }
    const merger = new SimulatedProcess();
    let steps = this.#random.pick([Infinity, this.#between(1, 4), this.#between(5, RANGE_ENTRIES)]);
    this.#store.onChange = () => {
      if (!merger.isAlive) return;
      steps -= 1;
      merger.isAlive = steps > 0;
    };
    const { signal } = this.#machine.work;
    const merge = (): Promise<void> => mergeRange(this.#machine.open(), 'shop', range, signal);
    this.#time.after(0, () => merge().finally(() => (merger.isAlive = false)), merger);
    while (merger.isAlive) await this.#work();
    this.#store.onChange = () => undefined;
    if (this.#objects.objects.has(mergedName(range.first))) this.counts.merged += 1;
  }

  /** Any one object is deleted or altered. */
  async damage(): Promise<void> {
    await this.#machine.ask('flush');
    const { objects } = this.#objects;
    const kind = this.#random.pick(['log/', 'log/', 'base/', '']);
    const names = [...objects.keys()].filter((name) => name.startsWith(kind));
    const name = this.#random.pick(this.#random.next() < 0.5 ? names.slice(-4) : names);
    const content = Buffer.from(objects.get(name) ?? []);
    const at = this.#between(0, content.length - 1);
    const isAltered = this.#random.next() < 0.5;
    if (isAltered) objects.set(name, content.fill((content[at] ?? 0) ^ 4, at, at + 1));
    else objects.delete(name);
    this.events.push(`(${name} is ${isAltered ? 'altered' : 'missing'})`);
    this.#isDamaged = true;
  }

  /** A clone of the running machine boots at once or later, and gets rows of its own. */
  async clone(): Promise<void> {
    const original = this.#machine;
    const clone = this.#newMachine();
    Object.assign(clone, { writer: original.writer, claim: original.claim, skew: original.skew });
    clone.database.replace(structuredClone(original.database.data));
    await sleep(this.#random.pick([0, 2 * MINUTE]));
    clone.boot();
    await this.#beside(clone);
  }

  async #beside(other: SimulatedMachine): Promise<void> {
    other.start();
    for (const end = this.#time.now + 100 * SECOND; this.#time.now < end; await sleep(2 * SECOND)) {
      if (this.#random.next() < 0.1) this.#write(other);
      assert.ok(!other.isHealthy, 'a second writer reports healthy backups');
    }
    other.kill();
  }

  /** The database's disk goes back to an older state, and gets other writes. The user then restores what the archive has. */
  async rollback(): Promise<void> {
    const { database } = this.#machine;
    const older = structuredClone(database.data);
    await this.#work();
    await this.#machine.ask('takeBase');
    const { rows } = database.data;
    database.replace(older);
    for (let count = this.#random.pick([0, 8]); count > 0; count -= 1) this.#write();
    await sleep(40 * SECOND);
    if (this.#random.next() < 0.5) {
      for (let count = 0; count < 8; count += 1) this.#write();
      database.purge();
      this.#machine.kill();
      this.#machine.start();
      await sleep(40 * SECOND);
    }
    assert.ok(!this.#machine.isHealthy, 'another history was continued unasked');
    await this.#restoreInPlace({ kind: 'latest' });
    assert.deepEqual(database.data.rows, rows);
  }

  /** A restore in place, which may be killed, or meet a store that refuses writes. */
  async restore(): Promise<void> {
    const mark = this.#random.pick(this.#marks.slice(-6));
    const variant = this.#random.pick(['plain', 'plain', 'killed', 'read-only']);
    const command = new SimulatedProcess();
    const target = { kind: 'time', time: mark.time } as const;
    await this.#machine.ask('flush');
    if (this.#random.next() < 0.3) await this.damage();
    if (variant === 'read-only') this.#store.state = variant;
    if (variant === 'killed') this.#time.after(this.#between(0, 1_500), () => (command.isAlive = false));
    const before = this.#machine.database.data;
    let outcome: { error?: unknown } | undefined;
    this.#time.after(
      0,
      () =>
        this.#restoreInPlace(target).then(
          () => (outcome = {}),
          (error: unknown) => (outcome = { error }),
        ),
      command,
    );
    const isOver = (): boolean => outcome !== undefined || !command.isAlive;
    while (!isOver()) await sleep(100);
    this.#store.state = 'up';
    if (this.#machine.database.data !== before) {
      assert.ifError(outcome?.error);
      this.#compare(this.#machine.database.data.rows, mark);
    } else if (outcome !== undefined) await this.#checkRestore(mark);
  }

  async #restoreInPlace(target: RestoreTarget): Promise<void> {
    const machine = this.#machine;
    const archive = machine.open();
    const read = (): Promise<History> => History.read(archive, () => undefined);
    await machine.ask('flush');
    const { plan, rows, number } = await machine.prepareRestore(archive, target);
    const isSaved = (await provesUndo(await read(), plan)) || (await machine.ask('takeBase'));
    this.#write();
    const replaced = machine.database.data.rows;
    machine.database.swapIn(rows, number);
    await machine.ask('flush');
    const history = await read();
    const { end = history.head, isWhole = false } = (await endOfReplaced(history, number)) ?? {};
    const { target: undo } = await undoTo(history, end, isWhole && isSaved);
    await discardEarlier(history, number, machine.work);
    if (undo === undefined) return;
    const undone = await machine
      .read(machine.open(), parseTarget({ to: undo }, 0))
      .catch((error: unknown) => assert.fail(`the printed undo fails: ${messageOf(error)}`));
    assert.deepEqual(undone.rows, replaced, 'the printed undo gives other rows');
  }

  /** The machine is lost, another takes its place, and the lost one comes back. */
  async loss(): Promise<void> {
    const lost = this.#machine;
    const machine = this.#newMachine();
    await lost.ask('takeBase');
    lost.kill();
    this.#store.state = this.#random.pick(['up', 'read-only'] as const);
    machine.skew = lost.skew;
    const archive = machine.open();
    const { rows, number } = await machine.prepareRestore(archive, { kind: 'latest' });
    assert.deepEqual(rows, lost.database.data.rows);
    machine.database.swapIn(rows, number);
    machine.database.replaced.clear();
    const { installation } = machine.work;
    await takeOver(archive, installation, false).catch(() => takeOverLater(archive, installation));
    this.#machine = machine;
    machine.start();
    await sleep(10 * SECOND);
    this.#store.state = 'up';
    await this.#untilHealthy();
    await this.#beside(lost);
  }

  /** Restores the last noted times, and a few of the others. */
  async #checkRestores(): Promise<void> {
    const machine = this.#machine;
    await machine.ask('flush');
    const marks = this.#marks.filter(({ age }) => this.#age - age < KEEP);
    for (const mark of new Set([...marks.slice(-3), marks[0], this.#random.pick(marks)]))
      if (mark !== undefined) await this.#checkRestore(mark);
    await machine.ask('refresh');
  }

  #checkRestore(mark: Mark): Promise<void> {
    return this.#machine.read(this.#machine.open(this.#objects), { kind: 'time', time: mark.time }).then(
      ({ rows }) => this.#compare(rows, mark),
      (error: unknown) => this.#checkRefusal(error, mark),
    );
  }

  #compare(rows: readonly string[], mark: Mark): void {
    assert.deepEqual(rows, mark.rows, `a restore to ${new Date(mark.time).toISOString()} has other rows`);
    this.counts.exact += 1;
  }

  async #checkRefusal(error: unknown, { time, age, isLost }: Mark): Promise<void> {
    if (!(error instanceof UserError || error instanceof DamagedArchive)) throw error;
    this.counts.refused += 1;
    if (this.#hasJumped && /has jumped|not reliable/.test(error.message)) return;
    const isExpired = this.#age - age >= KEEP;
    assert.ok(isLost || isExpired || this.#isDamaged, `history is gone: ${error.message}`);
    const archive = this.#machine.open(this.#objects);
    const history = await History.read(archive, () => undefined);
    await findMissing(history, history.bases[0]);
    const windows = await shownWindows(await History.read(archive, () => undefined));
    assert.ok(
      this.#hasJumped || windows.every(({ from, until }) => time < from || time > until),
      `a time is claimed that is known not to be restorable: ${error.message}`,
    );
  }
}
