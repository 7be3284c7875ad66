/**
 * Derives the conditions that do not affect readiness, such as redundancy, volume size and autoscaling. Each is present
 * only where it applies. Pure.
 */
import type { Observation } from '../platform/observation.ts';
import type { PrimaryGap } from '../platform/primary-gap.ts';
import type { ContractStatus, Status } from '../platform/status.ts';
import { comparisonCondition } from './comparison-condition.ts';
import { stateText } from './problems/problem-text.ts';
import type { StatusCondition } from './status-condition.ts';

const SWITCHING_OVER = 'SwitchingOver';

/** The parts of an observation that these conditions are derived from. */
export interface HealthFacts {
  /** Why the database's volume cannot be changed as requested, and what to do. */
  readonly volumeProblem?: string;
  readonly outlook?: Observation['database']['outlook'];
  readonly scaling?: Observation['scaling'];
  readonly redundancy?: Observation['redundancy'];
  readonly database?: Status['database'];
  readonly backup?: Status['backup'];
  readonly contract?: ContractStatus | undefined;
}

export function healthConditions({
  volumeProblem,
  outlook,
  scaling = {},
  contract,
  redundancy,
  database,
  backup,
}: HealthFacts): StatusCondition[] {
  const volume: StatusCondition[] =
    volumeProblem === undefined
      ? []
      : [{ type: 'VolumeAsWanted', status: 'False', reason: 'CannotBeHad', message: volumeProblem }];
  return [
    ...volume,
    ...databaseReady(database),
    ...redundant(outlook),
    ...(database?.comparison === undefined ? [] : [comparisonCondition(database.comparison)]),
    ...backedUp(backup),
    ...replicated(redundancy),
    ...spread(redundancy?.sharedNodes),
    ...contracted(contract),
    ...scaledByLoad(scaling),
  ];
}

/** The condition's last transition time also tells a later controller since when the database has been up. */
function databaseReady(database: HealthFacts['database']): StatusCondition[] {
  if (database === undefined || database.topology === 'none' || database.topology === 'external') return [];
  const { state, switchingTo, problem = stateText(state) } = database;
  const reason = switchingTo === undefined ? 'Unavailable' : SWITCHING_OVER;
  return state === 'ready'
    ? [{ type: 'DatabaseReady', status: 'True', reason: 'Ready', message: 'it accepts connections' }]
    : [{ type: 'DatabaseReady', status: 'False', reason, message: problem }];
}

/** Reads from a stored `DatabaseReady` condition since when no primary has served, and why. */
export function primaryGapOf(
  condition:
    | { readonly status: string; readonly reason?: string; readonly lastTransitionTime?: string }
    | undefined,
): PrimaryGap | undefined {
  if (condition?.status !== 'False') return undefined;
  return {
    since: Date.parse(condition.lastTransitionTime ?? '') || 0,
    isOutage: condition.reason !== SWITCHING_OVER,
  };
}

function backedUp(backup: HealthFacts['backup']): StatusCondition[] {
  if (backup === undefined) return [];
  if (backup.site?.role === 'replica') return [following(backup)];
  const type = 'BackedUp';
  const { state, to, problem } = backup;
  if (state === 'ready')
    return [
      { type, status: 'True', reason: 'Archiving', message: `the latest writes can be restored from ${to}` },
    ];
  return [
    {
      type,
      status: 'False',
      reason: problem === undefined ? 'Starting' : 'Failed',
      message: problem ?? 'the latest writes cannot be restored yet',
    },
  ];
}

function following({ state, to, problem }: NonNullable<HealthFacts['backup']>): StatusCondition {
  const type = 'SiteFollowing';
  if (state === 'ready')
    return { type, status: 'True', reason: 'Following', message: `this replica site follows ${to}` };
  return {
    type,
    status: 'False',
    reason: problem === undefined ? 'Starting' : 'Failed',
    message: problem ?? 'this replica site is not up to date yet',
  };
}

function replicated(redundancy: HealthFacts['redundancy']): StatusCondition[] {
  if (redundancy === undefined) return [];
  const type = 'FullyReplicated';
  const { degraded } = redundancy;
  return degraded.length === 0
    ? [
        {
          type,
          status: 'True',
          reason: 'AllReady',
          message: 'no database server, router or ledger pod is missing',
        },
      ]
    : [{ type, status: 'False', reason: 'PodsNotReady', message: degraded.join('\n') }];
}

function spread(sharedNodes: readonly string[] | undefined): StatusCondition[] {
  if (sharedNodes === undefined) return [];
  const type = 'SpreadOverNodes';
  return sharedNodes.length === 0
    ? [
        {
          type,
          status: 'True',
          reason: 'Spread',
          message: 'no component depends on one node while another is free',
        },
      ]
    : [{ type, status: 'False', reason: 'SharedNode', message: sharedNodes.join('\n') }];
}

function redundant(outlook: HealthFacts['outlook']): StatusCondition[] {
  if (outlook === undefined) return [];
  const [status, reason] = outlook.isSafe
    ? (['True', 'StandbyReady'] as const)
    : (['False', 'NoStandby'] as const);
  return [{ type: 'DatabaseRedundant', status, reason, message: outlook.sentence }];
}

const CONTRACT_REASONS = {
  pending: 'Pending',
  running: 'Applying',
  held: 'Failed',
  applied: 'Applied',
} as const;

function contracted(contract: ContractStatus | undefined): StatusCondition[] {
  if (contract === undefined) return [];
  const { state, files, reason } = contract;
  const message = files.length === 0 ? reason : `${files.join(', ')}: ${reason}`;
  const status = state === 'applied' ? 'True' : 'False';
  return [{ type: 'SchemaContracted', status, reason: CONTRACT_REASONS[state], message }];
}

/** There is no condition until every autoscaler has tried to read its metrics. */
function scaledByLoad(scaling: NonNullable<Observation['scaling']>): StatusCondition[] {
  const services = Object.entries(scaling);
  const blind = services.flatMap(([name, { state, problem = '' }]) =>
    state === 'blind' ? [`${name} keeps the number of instances that it has: ${problem}`] : [],
  );
  if (blind.length > 0)
    return [{ type: 'ScaledByLoad', status: 'False', reason: 'NoFigures', message: blind.join('\n') }];
  if (services.length === 0 || services.some(([, { state }]) => state === 'unknown')) return [];
  const message = `${services.map(([name]) => name).join(', ')}: scaled by load`;
  return [{ type: 'ScaledByLoad', status: 'True', reason: 'Figures', message }];
}
