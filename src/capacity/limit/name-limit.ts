/** Names what was used up when the target was missed, from what was measured at that time. Pure. */
import { defined } from '../../base/defined.ts';
import type { StageResult } from '../../load/load.ts';
import type { DatabaseUse } from '../../database/activity/database-use.ts';
import type { MachineUse, PartUse } from './machine-use.ts';
import type { Target } from '../../load/scenario/scenario.ts';
import type { Limit } from './limit.ts';

/** One stage: what became of the load, and what was used meanwhile. */
export interface Observed {
  readonly stage: StageResult;
  /** Unknown on a cluster that does not tell it. */
  readonly machine?: MachineUse;
  readonly database?: DatabaseUse;
}

interface Missed extends Observed {
  readonly target: Target;
}

/** Shares from which on something is used up. */
const USED_UP = 0.85;
const ALL_PROCESSORS = 0.92;
/** Share of the connections at work, or of the requests under way, from which on something holds up the rest. */
const MOST = 0.5;
/** A statement is slow that takes this part of the time that an answer may take, or this long on a processor; ms. */
const SLOW_SHARE = 0.25;
const SLOW_COMPUTING = 5;

/** The limit that most of the stages show. */
export function nameLimit(missed: readonly Observed[], target: Target): Limit {
  const found = missed.map((one) => limitOf({ ...one, target }));
  const byKind = Map.groupBy(found, ({ kind }) => kind);
  const [most] = [...byKind.values()].toSorted((a, b) => b.length - a.length);
  return most?.at(-1) ?? unknownBy({});
}

/** The first that applies: what causes others comes before what it causes. */
function limitOf(observed: Missed): Limit {
  for (const rule of [ofLoad, ofDatabase, ofThread, ofMachine, ofAnswers]) {
    const limit = rule(observed);
    if (limit !== undefined) return limit;
  }
  return unknownBy(observed);
}

function unknownBy({ machine, database }: Pick<Observed, 'machine' | 'database'>): Limit {
  return { kind: 'unknown', sawProcessors: machine !== undefined, sawDatabase: database !== undefined };
}

function ofLoad({ stage }: Observed): Limit | undefined {
  return stage.load.busiest >= USED_UP ? { kind: 'load' } : undefined;
}

function ofDatabase(observed: Missed): Limit | undefined {
  const { database } = observed;
  if (database === undefined) return undefined;
  if (database.refused > 0) return { kind: 'max-connections', most: database.mostConnections };
  return holdsRequests(observed, database) ? whatHolds(observed, database) : undefined;
}

/** Whether requests are mostly in the database, or wait for a connection to it. */
function holdsRequests({ stage }: Observed, { active, held, connections }: DatabaseUse): boolean {
  const underWay = (stage.served * stage.median) / 1000;
  const taken = active + held;
  return taken >= 1 && (taken >= USED_UP * connections || taken >= MOST * underWay);
}

function whatHolds(observed: Missed, database: DatabaseUse): Limit | undefined {
  const { active, held, acknowledging, locked } = database;
  if (locked >= MOST * active && locked >= 1) return { kind: 'row-locks', waiting: locked };
  // Where processors are short everything takes long; a statement is to blame only if it is what uses them.
  if (active >= held && isComputing(observed, database))
    return isDatabaseBusiest(observed) ? slowStatement(database, SLOW_COMPUTING) : undefined;
  if (acknowledging > MOST * active) return { kind: 'standby', waiting: acknowledging };
  const slow = slowStatement(database, SLOW_SHARE * observed.target.within);
  return ofCommits(database) ?? slow ?? ofConnections(database);
}

/** Whether connections that are at work need a processor, rather than wait for a disk, a lock or the time. */
function isComputing({ machine }: Observed, { active }: DatabaseUse): boolean {
  const servers = machine?.parts.filter(isDatabase) ?? [];
  return servers.reduce((sum, { wanted }) => sum + wanted, 0) >= MOST * active;
}

function ofCommits({ active, committing, commits }: DatabaseUse): Limit | undefined {
  return committing > MOST * active ? { kind: 'redo-log', waiting: committing, commits } : undefined;
}

function slowStatement({ active, busiest }: DatabaseUse, slow: number): Limit | undefined {
  if (busiest === undefined || busiest.active < MOST * active || busiest.time < slow) return undefined;
  return { kind: 'slow-statement', statement: busiest.statement, time: busiest.time };
}

function ofConnections({ active, held, connections }: DatabaseUse): Limit | undefined {
  if (active + held < USED_UP * connections) return undefined;
  return { kind: 'connections', connections: Math.round(connections) };
}

/** A thread of each instance of a service that always has work, while the rest leaves a processor to it. */
function ofThread({ machine }: Observed): Limit | undefined {
  if (machine === undefined) return undefined;
  const { parts, processors } = machine;
  const need = parts.reduce((sum, part) => sum + (isFull(part) ? Math.max(1, part.cpu) : part.cpu), 0);
  const full = parts.find(
    ({ service }) => service !== undefined && parts.filter((part) => part.service === service).every(runs),
  );
  if (full?.service === undefined || need > processors) return undefined;
  return { kind: 'one-processor', service: full.service };
}

function ofMachine({ machine, stage }: Observed): Limit | undefined {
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
  return busiest.ran + busiest.waited >= USED_UP;
}

/** It had a processor most of the time that it wanted one: more of them would not help. */
function runs(part: PartUse): boolean {
  return isFull(part) && part.busiest.ran > part.busiest.waited;
}

/** Whoever has the processors: the application would have used much more of them. */
function isShort({ busy, processors, parts }: MachineUse): boolean {
  const wanted = parts.reduce((sum, part) => sum + part.wanted, 0);
  return busy >= ALL_PROCESSORS * processors && wanted >= MOST * processors;
}

function isDatabaseBusiest({ machine }: Observed): boolean {
  const most = machine && mostUsing(machine);
  return most !== undefined && isDatabase(most);
}

/** `database-2` on a machine, `shop-database-1` on a cluster. */
function isDatabase({ name, service }: PartUse): boolean {
  return service === undefined && /(^|-)database(-\d+)?$/.test(name);
}

/** The instances of a service count together, and so do the servers of the database. */
function mostUsingInAll({ parts }: MachineUse): string | undefined {
  const groups = Map.groupBy(parts, (part) => part.service ?? (isDatabase(part) ? 'database' : part.name));
  const used = (some: readonly PartUse[]): number => some.reduce((sum, { cpu }) => sum + cpu, 0);
  return [...groups].toSorted(([, a], [, b]) => used(b) - used(a))[0]?.[0];
}

function mostUsing({ parts }: MachineUse): PartUse | undefined {
  return parts.toSorted((a, b) => b.cpu - a.cpu)[0];
}
