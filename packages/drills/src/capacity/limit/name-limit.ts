/** Identifies the bottleneck from the measurements of the stages that missed the target. Pure. */
import { defined } from '@holdfast/base';
import type { DatabaseUse } from '@holdfast/mariadb/activity';
import type { StageResult } from '../../load/load.ts';
import type { MachineUse, PartUse } from './machine-use.ts';
import type { ServiceLevel } from '../../load/scenario/scenario.ts';
import type { Limit } from './limit.ts';

/** The result of one stage, and the resource usage during it. */
export interface StageObservation {
  readonly stage: StageResult;
  /** Absent on a cluster without a metrics server. */
  readonly machine?: MachineUse;
  readonly database?: DatabaseUse;
}

interface Missed extends StageObservation {
  readonly target: ServiceLevel;
}

/** A resource counts as saturated from these utilisations on. */
const SATURATED = 0.85;
const CPUS_SATURATED = 0.92;
/** A cause counts as dominant from this share of the active connections or open requests on. */
const MOST = 0.5;
/** A statement is slow if it takes this share of the latency target or, when it is CPU-bound, this many ms. */
const SLOW_SHARE = 0.25;
const SLOW_COMPUTING = 5;

/** A bottleneck is not noise if at least this many stages show it, and at least this share of them. */
const CONFIRMED = { stages: 2, share: 1 / 3 };

/**
 * Returns the bottleneck that most of the stages show. Stages that show none cannot outvote a confirmed one: far above the capacity,
 * requests queue inside the services, which hides what they wait for.
 */
export function nameLimit(missed: readonly StageObservation[], target: ServiceLevel): Limit {
  const found = missed.map((one) => limitOf({ ...one, target }));
  const byKind = Map.groupBy(found, ({ kind }) => kind);
  const ranked = [...byKind.values()].toSorted((a, b) => b.length - a.length);
  const needed = Math.max(CONFIRMED.stages, CONFIRMED.share * found.length);
  const confirmed = ranked.find((limits) => limits.length >= needed && limits[0]?.kind !== 'unknown');
  return (confirmed ?? ranked[0])?.at(-1) ?? unknownBy({});
}

/** The first rule that applies wins. Causes are checked before their effects. */
function limitOf(observed: Missed): Limit {
  for (const rule of [ofLoad, ofDatabase, ofThread, ofMachine, ofAnswers]) {
    const limit = rule(observed);
    if (limit !== undefined) return limit;
  }
  return unknownBy(observed);
}

function unknownBy({ machine, database }: Pick<StageObservation, 'machine' | 'database'>): Limit {
  return { kind: 'unknown', sawProcessors: machine !== undefined, sawDatabase: database !== undefined };
}

function ofLoad({ stage }: StageObservation): Limit | undefined {
  return stage.load.busiest >= SATURATED ? { kind: 'load' } : undefined;
}

function ofDatabase(observed: Missed): Limit | undefined {
  const { database } = observed;
  if (database === undefined) return undefined;
  if (database.refused > 0) return { kind: 'max-connections', most: database.mostConnections };
  return holdsRequests(observed, database) ? whatHolds(observed, database) : undefined;
}

/** Whether most requests are in the database or waiting for a connection to it. */
function holdsRequests({ stage }: StageObservation, { active, held, connections }: DatabaseUse): boolean {
  const underWay = (stage.served * stage.median) / 1000;
  const taken = active + held;
  return taken >= 1 && (taken >= SATURATED * connections || taken >= MOST * underWay);
}

function whatHolds(observed: Missed, database: DatabaseUse): Limit | undefined {
  const { active, held, acknowledging, locked } = database;
  if (locked >= MOST * active && locked >= 1) return { kind: 'row-locks', waiting: locked };
  // When CPU is short everything is slow, so a statement is blamed only if it is what uses the CPU.
  if (active >= held && isComputing(observed, database))
    return isDatabaseBusiest(observed)
      ? (slowStatement(database, SLOW_COMPUTING) ?? ofReads(observed, database))
      : undefined;
  if (acknowledging > MOST * active) return { kind: 'standby', waiting: acknowledging };
  const slow = slowStatement(database, SLOW_SHARE * observed.target.within);
  return ofCommits(database) ?? slow ?? ofConnections(database);
}

/** Whether the active connections need CPU, rather than waiting for a disk, a lock or a timer. */
function isComputing({ machine }: StageObservation, { active }: DatabaseUse): boolean {
  const servers = machine?.parts.filter(isDatabase) ?? [];
  return servers.reduce((sum, { wanted }) => sum + wanted, 0) >= MOST * active;
}

/** Replicas add CPUs only if they have their own, which those on a saturated machine do not. */
function ofReads({ machine }: StageObservation, { active, reading }: DatabaseUse): Limit | undefined {
  const sharesCpus = machine === undefined || (machine.node === undefined && isShort(machine));
  return !sharesCpus && reading > MOST * active ? { kind: 'reads', share: reading / active } : undefined;
}

function ofCommits({ active, committing, commits }: DatabaseUse): Limit | undefined {
  return committing > MOST * active ? { kind: 'redo-log', waiting: committing, commits } : undefined;
}

function slowStatement({ active, busiest }: DatabaseUse, slow: number): Limit | undefined {
  if (busiest === undefined || busiest.active < MOST * active || busiest.time < slow) return undefined;
  return { kind: 'slow-statement', statement: busiest.statement, time: busiest.time };
}

function ofConnections({ active, held, connections }: DatabaseUse): Limit | undefined {
  if (active + held < SATURATED * connections) return undefined;
  return { kind: 'connections', connections: Math.round(connections) };
}

/** Detects a single-threaded service: one thread of every instance is saturated, although CPUs are free. */
function ofThread({ machine }: StageObservation): Limit | undefined {
  if (machine === undefined) return undefined;
  const { parts, processors } = machine;
  const need = parts.reduce((sum, part) => sum + (isFull(part) ? Math.max(1, part.cpu) : part.cpu), 0);
  const full = parts.find(
    ({ service }) => service !== undefined && parts.filter((part) => part.service === service).every(runs),
  );
  if (full?.service === undefined || need > processors) return undefined;
  return { kind: 'one-processor', service: full.service };
}

function ofMachine({ machine, stage }: StageObservation): Limit | undefined {
  if (machine === undefined || !isShort(machine)) return undefined;
  const own = machine.parts.reduce((sum, { cpu }) => sum + cpu, stage.load.cpu);
  return {
    kind: 'processors',
    processors: machine.processors,
    most: mostUsingInAll(machine) ?? 'the application',
    others: Math.max(0, machine.busy - own),
    ...defined({ node: machine.node }),
  };
}

function ofAnswers({ stage, target }: Missed): Limit | undefined {
  const [failure] = Object.keys(stage.failures);
  return failure !== undefined && stage.errors > target.errors ? { kind: 'errors', failure } : undefined;
}

function isFull({ busiest }: PartUse): boolean {
  return busiest.ran + busiest.waited >= SATURATED;
}

/** Whether the saturated thread got a CPU most of the time, so that more CPUs would not help. */
function runs(part: PartUse): boolean {
  return isFull(part) && part.busiest.ran > part.busiest.waited;
}

/** Whether the CPUs are saturated, by any process, while the application wants a large share of them. */
function isShort({ busy, processors, parts }: MachineUse): boolean {
  const demand = parts.reduce((sum, part) => sum + part.wanted, 0);
  return busy >= CPUS_SATURATED * processors && demand >= MOST * processors;
}

function isDatabaseBusiest({ machine }: StageObservation): boolean {
  const most = machine && mostUsing(machine);
  return most !== undefined && isDatabase(most);
}

/** A server is called `database-2` on a machine and `shop-database-1` on a cluster. */
function isDatabase({ name, service }: PartUse): boolean {
  return service === undefined && /(^|-)database(-\d+)?$/.test(name);
}

/** Returns the largest consumer of CPU. The instances of a service count together, and so do the database's servers. */
function mostUsingInAll({ parts }: MachineUse): string | undefined {
  const groups = Map.groupBy(parts, (part) => part.service ?? (isDatabase(part) ? 'database' : part.name));
  const used = (some: readonly PartUse[]): number => some.reduce((sum, { cpu }) => sum + cpu, 0);
  return [...groups].toSorted(([, a], [, b]) => used(b) - used(a))[0]?.[0];
}

function mostUsing({ parts }: MachineUse): PartUse | undefined {
  return parts.toSorted((a, b) => b.cpu - a.cpu)[0];
}
