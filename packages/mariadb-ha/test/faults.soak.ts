/**
 * Kills and freezes random servers and agents under writes: primaries, standbys, other replicas, and several at once.
 * Every third fault hits a volume or the lease. With `writers: all`, clients write on every member, also to the ledger.
 * HOLDFAST_DATABASE_FAULTS sets their number, and HOLDFAST_SEED the seed.
 */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import type { DatabaseLease } from '../src/cluster/lease.ts';
import { randomFrom, type Random } from '@holdfast/testing/random';
import { runDrill, type Drill } from '@holdfast/ledger/testing/drill';
import { LedgerProcesses } from '@holdfast/ledger/testing/ledger-processes';
import { asMigrator } from './by-topology.ts';
import type { WriteAddress } from './clients/write-address.ts';
import type { Writers } from './writers.ts';
import type { Differences } from './placed.ts';
import type { ReplicatedDatabase } from './replicated.ts';
import { keepsWrites } from './under-writes.ts';
import {
  prepareForeign,
  redundant,
  spoilLease,
  spoilVolume,
  takeSnapshot,
  VOLUME_FAULTS,
  whileDown,
} from './volumes.ts';

const FAULTS = Number(process.env['HOLDFAST_DATABASE_FAULTS'] ?? 20);
const SEED = Number(process.env['HOLDFAST_SEED'] ?? 1);

type Who = 'primary' | 'standby' | 'third';
interface Fault {
  readonly what: 'kill' | 'freeze';
  readonly parts: readonly ('server' | 'agent')[];
  readonly who: readonly Who[];
}

const fault = (what: Fault['what'], parts: Fault['parts'], ...who: Who[]): Fault => ({ what, parts, who });
const KINDS: readonly Fault[] = [
  fault('kill', ['server'], 'primary'),
  fault('kill', ['agent'], 'primary'),
  fault('kill', ['agent', 'server'], 'primary'),
  fault('freeze', ['agent', 'server'], 'primary'),
  fault('freeze', ['server'], 'primary'),
  fault('freeze', ['agent'], 'primary'),
  fault('kill', ['server'], 'standby'),
  fault('kill', ['agent'], 'standby'),
  fault('freeze', ['agent', 'server'], 'standby'),
  fault('freeze', ['server'], 'standby', 'third'),
  fault('freeze', ['agent', 'server'], 'primary', 'standby', 'third'),
  fault('kill', ['server'], 'third'),
  fault('kill', ['agent'], 'primary', 'standby'),
  fault('kill', ['agent'], 'primary', 'standby', 'third'),
];
const FROZEN = [1_500, 3_000, 6_000];

for (const [topology, differences] of [
  ['replication', {}],
  ['galera', { isGalera: true }],
  ['writers: all', { isGalera: true, isMultiPrimary: true }],
] as const)
  test(`${FAULTS} faults in a row lose no acknowledged write with ${topology} (seed ${SEED})`, (t) =>
    bearFaults(t, differences));

async function bearFaults(t: TestContext, differences: Differences): Promise<void> {
  const random = randomFrom(SEED);
  await keepsWrites(async (database, writers, address) => {
    await prepareStorageFaults(database);
    database.keepStarting();
    const faults = Array.from({ length: FAULTS }, (_, n) => async (): Promise<void> => {
      if (n % 3 !== 2) return t.diagnostic(await processFault(database, writers, random));
      const what = await storageFault(database, random);
      t.diagnostic(`${what}: ${Math.round(await writers.goOn())} ms`);
      await redundant(database);
    });
    if (database.isMultiPrimary)
      t.diagnostic(`${await withLedger(database, address, faults)} ledger entries`);
    else for (const inject of faults) await inject();
    t.diagnostic(`${writers.acknowledged} writes were acknowledged`);
  }, differences);
}

/** @returns the number of entries */
async function withLedger(
  database: ReplicatedDatabase,
  address: WriteAddress,
  faults: Drill['faults'],
): Promise<number> {
  await asMigrator(database, async (migrator) => {
    await migrator.query(
      'CREATE TABLE IF NOT EXISTS business (id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(190))',
    );
  });
  await using ledgers = await LedgerProcesses.create();
  await ledgers.start('one', address.migratorUrl);
  await ledgers.until('one', 'leading');
  const drill = { application: () => address.url, ledgers, names: ['one'], faults, seed: SEED };
  const { violations, entries } = await runDrill(drill).catch((cause: unknown) => {
    throw new Error(database.logs(), { cause });
  });
  assert.deepEqual(violations, []);
  return entries;
}

/** @returns a description of the fault, with the pause of writes */
async function processFault(database: ReplicatedDatabase, writers: Writers, random: Random): Promise<string> {
  const kind = random.pick(KINDS);
  const duration = random.pick(FROZEN);
  const lease = await database.lease();
  const since = performance.now();
  for (const pid of pidsOf(kind, lease, database)) {
    if (kind.what === 'kill') signal(pid, 'SIGKILL');
    else {
      signal(pid, 'SIGSTOP');
      setTimeout(() => signal(pid, 'SIGCONT'), duration);
    }
  }
  const pause = await writers.goOn();
  if (random.pick([true, true, false])) await database.healthy();
  await delay(random.pick([0, 300, 1_500]));
  if (kind.what === 'freeze') await delay(Math.max(0, duration - (performance.now() - since)));
  return `${kind.what} ${kind.parts.join('+')} of ${kind.who.join('+')}: ${Math.round(pause)} ms`;
}

async function prepareStorageFaults(database: ReplicatedDatabase): Promise<void> {
  await prepareForeign(database);
  const ids = database.members.map(({ id }) => id);
  await whileDown(database, ids, () =>
    Promise.all([...ids, 'lease'].map((id) => takeSnapshot(database, id))),
  );
  await redundant(database);
}

/**
 * Injects one bad volume or lease, alone or with a crash of other members.
 * @returns a description of the fault
 */
async function storageFault(database: ReplicatedDatabase, random: Random): Promise<string> {
  await redundant(database);
  const lease = await database.lease();
  const primary = lease.primary ?? '';
  const standby = lease.standby?.id ?? '';
  const ids = database.members.map(({ id }) => id);
  const victim = random.pick([primary, primary, standby, random.pick(ids), 'lease']);
  const other = random.pick(ids.filter((id) => id !== victim));
  // When all servers of a Galera cluster crash under writes, only the writer's volume is certain to have the last ones.
  const isWriter = victim === primary || (database.isMultiPrimary && victim !== 'lease');
  const mayAllCrash = database.topology === 'replication' || !isWriter;
  const crashed = random.pick([[], [other], mayAllCrash ? ids : [other]]);
  const fault = random.pick(victim === 'lease' ? (['empty', 'older', 'corrupt'] as const) : VOLUME_FAULTS);
  await whileDown(database, [victim, ...crashed], async () => {
    // A recent snapshot of the other member is an older volume for a later fault.
    if (crashed.includes(other)) await takeSnapshot(database, other);
    if (victim !== 'lease') await spoilVolume(database, victim, fault);
    else if (fault !== 'corrupt table') await spoilLease(database, fault);
  });
  const role = { [primary]: 'the primary', [standby]: 'the standby', lease: 'the lease' }[victim];
  return `${fault} storage of ${role ?? 'the third'}, ${crashed.length} crashed`;
}

function pidsOf({ parts, who }: Fault, lease: DatabaseLease, database: ReplicatedDatabase): number[] {
  const primary = lease.primary ?? '';
  const standby = lease.standby?.id ?? database.members.find(({ id }) => id !== primary)?.id ?? '';
  const third = database.members.find(({ id }) => id !== primary && id !== standby)?.id ?? '';
  const ids = { primary, standby, third };
  return who.flatMap((name) =>
    parts.map((part) =>
      part === 'server' ? database.serverOf(ids[name]) : (database.agents.get(ids[name])?.pid ?? 0),
    ),
  );
}

/** Ignores a process that has already exited. */
function signal(pid: number, name: NodeJS.Signals): void {
  try {
    if (pid > 0) process.kill(pid, name);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
