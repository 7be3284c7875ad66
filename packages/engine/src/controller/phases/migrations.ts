import { listed } from '@holdfast/base/text';
import type { ComparisonStatus } from '@holdfast/mariadb-ha/status';
import { hasSeveralServers } from '@holdfast/mariadb/options';
import { AWAITS_INITIAL_DATA } from '@holdfast/mariadb/tables';
import { hasMigrationCommand } from '@holdfast/spec';
import type { InstanceState } from '../../platform/observation.ts';
import type { SharedStep } from '../../platform/step.ts';
import { hasBegunContract, waitsForContract } from '../contract.ts';
import type { PhaseInput, PhasePlan } from '../phase.ts';
import { awaitsPromotion } from '../canary/phase.ts';
import { hasNewRecreateRequest } from '../../release/recreation.ts';
import { servingOf } from '../../release/serving.ts';
import type { AdmitStep } from '../../release/state.ts';

/**
 * The migrations phase applies the desired set of migrations, and only then activates the desired version. While the
 * set is held after a failure, the active version stays as it is.
 */
export function planMigrations(input: PhaseInput): PhasePlan<AdmitStep | SharedStep> {
  const { desired, observed } = input;
  const set = desired.latest.migrationSet;
  if (observed.migrations.progress === AWAITS_INITIAL_DATA) return awaitInitialData(input);
  // A new controller learns only from a run that the refused version's migrations are applied.
  const isUnknown = set !== undefined && observed.migrations.state === 'unknown';
  if (desired.refused !== undefined && !isUnknown) return { steps: [], waiting: [] };
  if (set !== undefined && !(observed.migrations.state === 'applied' && observed.migrations.set === set))
    return applySet(set, input);
  const contract = hasBegunContract(desired) ? waitsForContract(input) : undefined;
  return contract === undefined ? admit(input) : wait(contract);
}

/** A client imports the data as soon as it sees this reason. */
function awaitInitialData(input: PhaseInput): PhasePlan<never> {
  return wait(isDatabaseReady(input) ? AWAITS_INITIAL_DATA : databaseWait(input));
}

function admit(input: PhaseInput): PhasePlan<AdmitStep> {
  const { active, latest } = input.desired;
  const isNew = active !== latest || hasNewRecreateRequest(input.desired);
  const isDue = (isNew || servingOf(input.desired).idle !== undefined) && !isDatabaseHeld(input);
  if (isNew && input.observed.database.lacks !== undefined) return wait(databaseWait(input));
  if (isDue && awaitsPromotion(input))
    return wait('wait until the previous release has replaced its old instances');
  if (isDue && serversMayDiffer(input)) return wait('wait until the database servers have the same values');
  return { steps: isDue ? [{ kind: 'admit' }] : [], waiting: [] };
}

/** Values that depend on the server differ from the first row on, so a release need not wait for a whole large table. */
const TELLING_ROWS = 10_000;

/**
 * Holdfast cannot refuse a statement of `migrations.run` that gives each server other values. So the version that will read them
 * waits for the comparison and the repairs that follow a schema change. A server that is down does not hold it up.
 */
function serversMayDiffer({ desired, observed }: PhaseInput): boolean {
  const { comparison, members = [] } = observed.database;
  if (!hasMigrationCommand(desired.latest.app) || comparison === undefined) return false;
  const isUp = (server: string): boolean =>
    members.some(({ id, state }) => id === server && state === 'ready');
  return awaitsComparison(comparison, isUp);
}

function awaitsComparison(comparison: ComparisonStatus, isUp: (server: string) => boolean): boolean {
  const { state, repairing, differences, unverified = [], progress, problem } = comparison;
  if (state === 'repairing') return repairing !== undefined || differences.some(({ server }) => isUp(server));
  return problem === undefined && unverified.some(isUp) && (progress?.rows ?? 0) < TELLING_ROWS;
}

/**
 * Services must not get the addresses of several servers while the table check or a missing zone holds those servers back. A new
 * version may also depend on the new settings.
 */
function isDatabaseHeld({ desired, observed }: PhaseInput): boolean {
  const { trial, hasNewSettings = false, waitsForZones = false, lacks } = observed.database;
  return (
    hasNewSettings ||
    waitsForZones ||
    lacks !== undefined ||
    (trial !== undefined && hasSeveralServers(desired.latest.app.database))
  );
}

function applySet(set: string, input: PhaseInput): PhasePlan<AdmitStep | SharedStep> {
  const { migrations, now } = input.observed;
  const obstacle = blockerOf(set, input);
  if (obstacle !== undefined) return wait(obstacle);
  const run: PhasePlan<SharedStep> = {
    steps: [{ kind: 'migrate', set, extent: extentOf(input) }],
    waiting: [{ part: 'migrations', reason: 'are being applied' }],
  };
  if (migrations.set !== set) return run;
  switch (migrations.state) {
    case 'none':
    case 'unknown':
    case 'applied':
      return run;
    case 'running':
      return wait(migrations.progress ?? 'are being applied');
    case 'retry':
      return now >= (migrations.retryAt ?? 0) ? run : wait(migrations.problem ?? 'being retried');
    case 'held':
      return wait(migrations.problem ?? 'are held back');
  }
}

function wait(reason: string): PhasePlan<never> {
  return { steps: [], waiting: [{ part: 'migrations', reason }] };
}

function isDatabaseReady({ observed: { database } }: PhaseInput): boolean {
  return database.state === 'ready' && database.hasNewSettings !== true && database.lacks === undefined;
}

function databaseWait({ observed: { database } }: PhaseInput): string {
  const { state, lacks } = database;
  return state === 'ready' && lacks
    ? `wait until the primary has created ${listed(lacks)}`
    : 'wait for the database';
}

/** Returns the reason why the set cannot be run yet. */
function blockerOf(set: string, input: PhaseInput): string | undefined {
  const { migrations } = input.observed;
  if (!isDatabaseReady(input)) return databaseWait(input);
  if (migrations.set === set) return undefined;
  // An idle application's active version has never run here, so it has no contract to wait for.
  if (migrations.state !== 'running')
    return servingOf(input.desired).idle === undefined ? waitsForContract(input) : undefined;
  if (migrations.problem !== undefined) return `wait for the previous run, which ${migrations.problem}`;
  return `wait for the previous run${migrations.progress === undefined ? '' : `: ${migrations.progress}`}`;
}

/** On the first installation no older version exists, so the contract runs together with the rest. */
function extentOf({ desired, observed }: PhaseInput): 'expand' | 'everything' {
  const isFirst =
    desired.active === undefined && !observed.instances.some(({ state }) => HAS_BEEN_READY.has(state));
  return isFirst ? 'everything' : 'expand';
}

const HAS_BEEN_READY: ReadonlySet<InstanceState> = new Set(['ready', 'unready', 'leaving', 'stopping']);
