/** An installation with its own disk and clocks. It runs the real backup process, and the archive's part of a real restore. */
import assert from 'node:assert/strict';
import { buffer, json } from 'node:stream/consumers';
import { type ApplicationState, stateSchema } from '../../src/archive/application-state.ts';
import { ArchiveClock, type MachineClocks } from '../../src/archive/archive-clock.ts';
import { Archive, DamagedArchive } from '../../src/archive/archive.ts';
import { endOf, History, type Route } from '../../src/archive/history.ts';
import { baseContent, recordDamage } from '../../src/archive/holes.ts';
import { holdArchive } from '../../src/archive/retention.ts';
import { BackupService } from '../../src/archiver/backup-service.ts';
import type { Installation } from '../../src/installation.ts';
import { planRestore, type RestorePlan } from '../../src/restore/plan-restore.ts';
import { nextRestoreNumber } from '../../src/restore/restore-data.ts';
import type { RestoreTarget } from '../../src/restore/restore-target.ts';
import type { Work } from '../../src/restore/work.ts';
import type { ObjectStore } from '../../src/store/object-store.ts';
import { EPOCH, SimulatedProcess, type VirtualTime } from '@holdfast/testing/virtual-time';
import { replayed } from '../made-up-log.ts';
import { SimulatedDatabase } from './simulated-database.ts';

/** The retention period, in ms. A base backup is taken every two minutes. */
export const KEEP = 240_000;

/** Encryption runs on other threads, and is tested elsewhere. */
class PlainArchive extends Archive {
  override async readState(name: string): ReturnType<Archive['readState']> {
    const content = (await this.store.read(name)) ?? assert.fail(`${name} is missing`);
    return stateSchema.parse(await json(content));
  }

  override async writeState(name: string, state: ApplicationState): Promise<void> {
    await this.store.create(name, Buffer.from(JSON.stringify(state)));
  }
}

export class SimulatedMachine {
  /** How far its clock is ahead, and how much further that of its database is, in ms. */
  skew = 0;
  databaseSkew = 0;
  writer: string;
  claim: string | undefined;
  readonly name: string;
  readonly database = new SimulatedDatabase(() => this.clocks.wall() + this.databaseSkew);
  readonly clocks: MachineClocks;
  readonly work: Work;
  running: { readonly process: SimulatedProcess; readonly service: BackupService } | undefined;
  readonly #time: VirtualTime;
  readonly #store: ObjectStore;
  #bootedAt: number;

  constructor(name: string, time: VirtualTime, store: ObjectStore) {
    this.name = name;
    this.writer = name;
    this.#time = time;
    this.#store = store;
    this.#bootedAt = time.now;
    this.clocks = {
      wall: () => Math.round(EPOCH + time.now + this.skew),
      steady: () => time.now - this.#bootedAt,
      boot: () => `${name} ${this.#bootedAt}`,
    };
    const installation = {
      settings: {
        app: 'shop',
        database: 'shop',
        to: 'memory',
        keep: KEEP,
        schedule: '*/2 * * * *',
        encrypt: [],
      },
      env: {},
      isLocal: true,
      writer: async () => this.writer,
      claim: {
        read: async () => this.claim,
        write: async (text: string) => {
          this.claim = text;
        },
        host: async () => ({ boot: this.clocks.boot(), device: '1' }),
      },
      seed: async () => 'seed',
      withLocation: (open: () => Promise<void>) => open(),
      servers: async () => [this.database],
      readState: async () => ({ generated: {}, checkpoints: {} }),
    } as unknown as Installation;
    this.work = { installation, progress() {}, warn() {}, signal: new AbortController().signal };
  }

  /** Opens the archive as a command does. */
  open(store = this.#store, clock = new ArchiveClock(this.clocks)): Archive {
    return new PlainArchive(store, { identities: [], recipients: [] }, clock);
  }

  start(): void {
    if (this.running !== undefined) return;
    const process = new SimulatedProcess();
    const clock = new ArchiveClock(this.clocks);
    const open = async (): Promise<Archive> => this.open(this.#store, clock);
    const service = new BackupService(this.work.installation, () => undefined, clock, open);
    this.running = { process, service };
    this.#time.after(0, () => service.run(new AbortController().signal), process);
  }

  kill(): void {
    if (this.running !== undefined) this.running.process.isAlive = false;
    this.running = undefined;
  }

  boot(): void {
    this.#bootedAt = this.#time.now;
  }

  get isHealthy(): boolean {
    return this.running?.service.status().state === 'ready';
  }

  /** Calls the backup process, as a command does through its socket, and returns whether that has worked. */
  async ask(method: 'flush' | 'takeBase' | 'refresh'): Promise<boolean> {
    const { process, service } = this.running ?? {};
    if (process === undefined || service === undefined) return false;
    return new Promise((resolve) => {
      this.#time.after(
        0,
        () =>
          service[method]().then(
            () => resolve(true),
            () => resolve(false),
          ),
        process,
      );
      this.#time.after(60_000, () => resolve(false));
    });
  }

  /** Returns the rows of a target, without changing anything but the record of holes. */
  async read(
    archive: Archive,
    target: RestoreTarget,
    isCopy = true,
  ): Promise<{ plan: RestorePlan; rows: string[] }> {
    try {
      const history = await History.read(archive, () => undefined);
      const plan = await planRestore(history, { target, isCopy }, this.work);
      return { plan, rows: await replay(archive, await history.routes(plan.point)) };
    } catch (error) {
      await recordDamage(archive, error);
      throw error;
    }
  }

  /** Does what precedes the swap. */
  async prepareRestore(
    archive: Archive,
    target: RestoreTarget,
  ): Promise<{ plan: RestorePlan; rows: string[]; number: number }> {
    await using _ = await holdArchive(archive, () => this.clocks.wall());
    const { plan, rows } = await this.read(archive, target, false);
    const { head } = await History.read(archive, () => undefined);
    const sequence = Math.max(this.database.data.sequence, endOf(head).sequence);
    return {
      plan,
      rows,
      number: await nextRestoreNumber(archive, sequence, { plan, isCopy: false }, this.work),
    };
  }
}

export async function replay(archive: Archive, [route, ...older]: readonly Route[]): Promise<string[]> {
  if (route === undefined) throw new Error('there is no route');
  let rows: string[];
  try {
    rows = JSON.parse((await buffer(baseContent(archive, route.base))).toString()) as string[];
  } catch (error) {
    await recordDamage(archive, error);
    if (!(error instanceof DamagedArchive) || older.length === 0) throw error;
    return replay(archive, older);
  }
  for await (const { statements } of replayed(archive, route.legs))
    rows.push(/'(.*)'/.exec(statements[0] ?? '')?.[1] ?? '');
  return rows;
}
