/** Ranks statements by their total time, and finds those that a release has added or slowed down. Pure. */
import { defined, shortDigest } from '@holdfast/base';
import { total } from '@holdfast/base/metrics';
import { REASONS } from '../spreading/places.ts';
import { percentileOf, sumOf, type Figures, type PlanStep } from './query-figures.ts';
import type { Period, QueryStore, StoredStatement } from './query-store.ts';
import { isSlowedDown, typicalSlowdown, type Comparison } from './slowdown.ts';

/** Durations are in ms. */
export interface Performance {
  readonly count: number;
  readonly time: number;
  readonly p50: number;
  readonly p95: number;
  /** The rows that the server examined for the latest sampled execution, and its plan. */
  readonly rowsExamined?: number;
  readonly isEstimated?: boolean;
  readonly plan?: readonly PlanStep[];
}

export interface RankedQuery extends Performance {
  /** It is the same for a statement in every service and version. */
  readonly id: string;
  readonly service: string;
  /** The beginning of the revision hash. It is empty for jobs and commands. */
  readonly version: string;
  /** The text without its values. */
  readonly statement: string;
  readonly change?: Change;
  /** Set for a service with `spreadReads`. */
  readonly spread?: Spread;
}

export interface Spread {
  /** The percentage of the executions. */
  readonly onReplicas: number;
  /** Why most of the others have run on the primary. */
  readonly reason?: string;
}

/** What the service's last release has done to a statement. */
export type Change =
  | { readonly kind: 'new' }
  | { readonly kind: 'slower'; readonly before: Performance; readonly after: Performance };

export interface QueryRanking {
  /** When the figures begin, in ms since the epoch. */
  readonly from: number;
  /** By total time. Statements with a change are included beyond the limit. */
  readonly queries: readonly RankedQuery[];
  /** How many statements there are, and their total time in ms. */
  readonly statements: number;
  readonly time: number;
}

export interface RankingRequest {
  /** How far back to go, in ms. */
  readonly span: number;
  readonly limit: number;
  readonly service?: string | undefined;
  /** Only this statement. */
  readonly id?: string | undefined;
}

const ID_LENGTH = 8;
const MOST_CHANGES = 100;

/** @param schemaChangedAt a release may change only the schema, and then has no new version */
export function rankQueries(
  store: QueryStore,
  { span, limit, service, id }: RankingRequest,
  { now, schemaChangedAt }: { readonly now: number; readonly schemaChangedAt: number },
): QueryRanking {
  const ranked = [...Map.groupBy(store.statements, (one) => one.service)]
    .filter(([name]) => (service ?? name) === name)
    .flatMap(([, statements]) => {
      const changeOf = changesIn(statements, (one) => store.firstSeen(one), schemaChangedAt);
      return statements
        .filter(({ shape }) => id === undefined || idOf(shape) === id)
        .map((stored) => ({ stored, periods: stored.periods.filter(({ to }) => to > now - span) }))
        .filter(({ periods }) => periods.some(({ count }) => count > 0))
        .map((one) => ({
          ...one,
          time: total(one.periods.map(({ time }) => time)),
          change: changeOf(one.stored),
        }));
    })
    .toSorted((a, b) => b.time - a.time);
  const changed = ranked.slice(limit).filter(({ change }) => change !== undefined);
  return {
    from: Math.max(store.since, now - span),
    // This runs in a process that carries SQL, so only the listed statements get their percentiles.
    queries: [...ranked.slice(0, limit), ...changed.slice(0, MOST_CHANGES)].map(
      ({ stored, periods, change }) => describe(stored, periods, change),
    ),
    statements: ranked.length,
    time: rounded(total(ranked.map(({ time }) => time))),
  };
}

type ChangeOf = (statement: StoredStatement) => Change | undefined;

function idOf(shape: string): string {
  return shortDigest(shape).slice(0, ID_LENGTH);
}

function describe(stored: StoredStatement, recent: readonly Period[], change?: Change): RankedQuery {
  const { service, version, shape, periods } = stored;
  const figures = sumOf(recent);
  figures.examination ??= periods.findLast(({ examination }) => examination !== undefined)?.examination;
  return {
    id: idOf(shape),
    service,
    version,
    statement: shape,
    ...performanceOf(figures),
    ...defined({ change, spread: figures.places && spreadOf(figures.places) }),
  };
}

function spreadOf({ replica = 0, ...reasons }: Record<string, number>): Spread {
  const [[most] = []] = Object.entries(reasons).toSorted(([, a], [, b]) => b - a);
  const [, reason] = Object.entries(REASONS).find(([key]) => key === most) ?? [];
  return {
    onReplicas: Math.round((100 * replica) / (replica + total(Object.values(reasons)))),
    ...defined({ reason }),
  };
}

/** Compares the newest version, since the last schema change, with the version before it and with its own earlier figures. */
function changesIn(
  statements: readonly StoredStatement[],
  firstSeen: (statement: StoredStatement) => number,
  schemaChangedAt: number,
): ChangeOf {
  const versioned = statements.filter(({ version }) => version !== '');
  const newest = versioned.toSorted((a, b) => firstSeen(a) - firstSeen(b)).at(-1)?.version;
  // The store has the statements in the order of their last reports, so the version that ran last wins.
  const former = new Map(
    versioned.filter(({ version }) => version !== newest).map((one) => [one.shape, one]),
  );
  const early = ({ periods }: StoredStatement): Period[] => periods.filter(({ to }) => to <= schemaChangedAt);
  const comparisonsOf = (statement: StoredStatement): Comparison[] => {
    const old = former.get(statement.shape);
    // The old version runs on the new schema during a release, which would hide what the migration has done.
    const baselines = [old && (early(old).length > 0 ? early(old) : old.periods), early(statement)];
    const after = sumOf(statement.periods.filter(({ from }) => from >= schemaChangedAt));
    // The only examination since the change may be in a period that began before it.
    after.examination ??= sumOf(statement.periods.filter(({ to }) => to > schemaChangedAt)).examination;
    return baselines.map((periods) => ({ before: sumOf(periods ?? []), after }));
  };
  const compared = new Map(
    versioned.filter(({ version }) => version === newest).map((one) => [one, comparisonsOf(one)]),
  );
  const typical = typicalSlowdown(
    [...compared.values()].flatMap((own) => own.find(({ before }) => before.count > 0) ?? []),
  );
  return (statement) => {
    if (statement.version !== newest) return undefined;
    const slowed = compared.get(statement)?.find((one) => isSlowedDown(one, typical));
    if (slowed !== undefined)
      return { kind: 'slower', before: performanceOf(slowed.before), after: performanceOf(slowed.after) };
    return former.size > 0 && !former.has(statement.shape) ? { kind: 'new' } : undefined;
  };
}

function performanceOf(figures: Figures): Performance {
  const { count, time, examination } = figures;
  return {
    count: Math.round(count),
    time: rounded(time),
    p50: rounded(percentileOf(figures, 50)),
    p95: rounded(percentileOf(figures, 95)),
    ...(examination && {
      rowsExamined: examination.rows,
      isEstimated: examination.isEstimated,
      plan: examination.plan,
    }),
  };
}

function rounded(ms: number): number {
  return Math.round(ms * 100) / 100;
}

/**
 * Returns the slower statements, and then the new ones. One slow statement delays others, so those whose plan has changed come
 * first, and then those that cost the most extra time.
 */
export function changedQueries(queries: readonly RankedQuery[]): RankedQuery[] {
  const order = ({ change, time }: RankedQuery): [number, number] => {
    if (change?.kind !== 'slower') return [2, time];
    const { before, after } = change;
    return [planChange(change) === undefined ? 1 : 0, (after.p50 - before.p50) * after.count];
  };
  return queries
    .filter(({ change }) => change !== undefined)
    .toSorted((a, b) => order(a)[0] - order(b)[0] || order(b)[1] - order(a)[1]);
}

/** Says how a table is read differently, such as `orders: index customer, now a full scan`. */
export function planChange({ before, after }: Extract<Change, { kind: 'slower' }>): string | undefined {
  const access = ({ type, key }: PlanStep): string => {
    if (key === '') return type === 'ALL' ? 'a full scan' : 'no index';
    return type === 'index' ? `a scan of index ${key}` : `index ${key}`;
  };
  for (const step of after.plan ?? []) {
    const was = before.plan?.find(({ table }) => table === step.table);
    if (was !== undefined && access(was) !== access(step))
      return `${step.table}: ${access(was)}, now ${access(step)}`;
  }
  return undefined;
}
