/**
 * Decides when the contract migrations of the active release may run. They remove the parts of the schema that only
 * older versions need. Pure.
 *
 * Invariant: a contract starts only while every running instance belongs to the active release and the desired number
 * of them is ready. An application is ready without its contract.
 */
import { compareVersions, missingContractText } from '@holdfast/migrator/files';
import { databasesOf } from '@holdfast/spec';
import { contractOf, type NamedDatabase } from '../platform/combined-migrations.ts';
import type { ContractObservation, InstanceObservation, Observation } from '../platform/observation.ts';
import type { ResolvedApp } from '../platform/platform.ts';
import type { ContractStatus } from '../platform/status.ts';
import type { Desired } from './desired.ts';
import { olderRuns } from './jobs.ts';
import type { Waiting } from './phase.ts';
import { keepsOld, servingOf } from '../release/serving.ts';
import { progressOf } from './progress.ts';

export interface ContractFacts {
  readonly desired: Desired;
  readonly observed: Observation;
}

const MAIN: NamedDatabase = { name: '', isMain: true };

const REMEDY = 'Everything keeps running. Fix the file and deploy it, or try again: holdfast migrate run';

/** Returns undefined when there is no contract, or when that is not known yet. */
export function contractStatus(facts: ContractFacts): ContractStatus | undefined {
  const contract = activeContract(facts);
  if (contract === undefined) return undefined;
  const { files } = contract;
  switch (contract.state) {
    case 'none':
    case 'unknown':
      return undefined;
    case 'pending':
      return { state: 'pending', files, reason: contractBlocker(facts) ?? 'is due' };
    case 'running':
      return { state: 'running', files, reason: contract.progress ?? 'is being applied' };
    case 'retry':
      return { state: 'pending', files, reason: contract.problem ?? 'being retried' };
    case 'held':
      return { state: 'held', files, reason: `${contract.problem ?? 'it failed'}\n${REMEDY}` };
    case 'applied':
      return {
        state: 'applied',
        files,
        reason: 'earlier versions can no longer work: there is no way back',
      };
  }
}

/** Returns the observed contract, provided that it belongs to the active set of migration files. */
export function activeContract({ desired, observed }: ContractFacts): ContractObservation | undefined {
  const { contract } = observed.migrations;
  const set = desired.active?.migrationSet;
  return set !== undefined && contract?.set === set ? contract : undefined;
}

/** Returns the reason why the contract may not be applied now. */
export function contractBlocker({ desired, observed }: ContractFacts): string | undefined {
  const { active, accepted } = desired;
  if (active === undefined) return 'waits until a version is active';
  if (hasBegunContract(desired)) return undefined;
  if (keepsOld(servingOf(desired))) return 'waits until the new version has all users';
  const older = observed.instances
    .filter((instance) => isOlder(instance, active))
    .map(({ id }) => id)
    .concat(olderRuns({ desired, observed }));
  if (older.length > 0) return `waits for instances of an older version to stop: ${older.join(', ')}`;
  const missing = active.app.services.flatMap((service) => {
    const { state, problem = '' } = progressOf(service, { desired, observed });
    return state === 'complete' ? [] : `${service.name} ${problem}`;
  });
  if (missing.length > 0) return `waits until the release is finished: ${missing.join(', ')}`;
  if (observed.database.state !== 'ready') return 'waits for the database';
  // The old version can come back until this release is accepted.
  if (active !== accepted) return 'waits until the release is accepted';
  return undefined;
}

/**
 * Once a contract has begun it may take effect at any moment, even through a controller that has been paused since. It
 * is therefore always completed.
 */
export function hasBegunContract({ active, contracting }: Desired): boolean {
  return contracting !== undefined && contracting === active?.migrationSet;
}

/** Whether the instance is or may be running, with a revision other than the active one. */
function isOlder({ state, mayRun, service, template }: InstanceObservation, active: ResolvedApp): boolean {
  return (state !== 'dead' || mayRun === true) && active.templates[service] !== template;
}

/**
 * Returns the reason why an earlier version cannot be deployed again: the active release's contract has removed what it
 * needs.
 */
export function downgradeBlocker(
  candidate: ResolvedApp,
  { desired, observed }: ContractFacts,
): string | undefined {
  const { active } = desired;
  const contract = activeContract({ desired, observed });
  if (active?.contract === undefined || contract?.state !== 'applied') return undefined;
  const names = databasesOf(candidate.app).map(({ name }) => name);
  const lacksContract = (database: NamedDatabase): boolean => {
    const [applied, own] = [active, candidate].map((version) => contractOf(version.contract, database));
    return applied !== undefined && (own === undefined || compareVersions(own, applied) < 0);
  };
  // A version without an additional database needs nothing of it.
  const needed = [
    MAIN,
    ...databasesOf(active.app).filter(({ name, isMain }) => !isMain && names.includes(name)),
  ];
  return needed.some(lacksContract) ? missingContractText(contract.files.join(', ')) : undefined;
}

/** Returns the note that a plan shows for a contract in the desired release. */
export function announcedContract(desired: ResolvedApp, active: ResolvedApp | undefined): Waiting[] {
  const { contract } = desired;
  if (contract === undefined || active === undefined || contract === active.contract) return [];
  const reason = `version ${contract} waits until no instance of an older version is left; then there is no way back`;
  return [{ part: 'contract', reason }];
}

/**
 * Returns the reason why the next set of migrations must wait: it may build on the active release's contract, which is
 * still to come. It does not wait for a release that is failing or whose contract has failed, because it may be the
 * fix.
 */
export function waitsForContract(facts: ContractFacts): string | undefined {
  const { latest, active } = facts.desired;
  if (active === undefined || latest.migrationSet === active.migrationSet) return undefined;
  const state = activeContract(facts)?.state;
  if (state === undefined || !COMES_BY_ITSELF.has(state)) return undefined;
  if (isFailing(active, facts) && !hasBegunContract(facts.desired)) return undefined;
  const reason = contractStatus(facts)?.reason ?? 'it is not known yet whether there is one';
  return `wait for the contract of the active release, which ${reason}`;
}

const COMES_BY_ITSELF: ReadonlySet<string> = new Set(['unknown', 'pending', 'running', 'retry']);

function isFailing({ app }: ResolvedApp, facts: ContractFacts): boolean {
  // Waiting would give all users to a version that the next release is meant to replace.
  return (
    keepsOld(servingOf(facts.desired)) || app.services.some((one) => progressOf(one, facts).state === 'stuck')
  );
}
