/**
 * The canaries phase moves each canary through its steps, on both platforms. The canaries of one release are aborted
 * together, and none gets all users, or loses its old instances, before the others are ready for that.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Service } from '@holdfast/spec';
import type { InstanceObservation } from '../../platform/observation.ts';
import {
  ALL_USERS,
  canaryOf,
  isRolledBack,
  isUnderWay,
  keepsOldVersion,
  revised,
  versionOf,
  withdrawn,
  withoutEnded,
  type Canary,
  belongsToRevision,
} from '../../scaling/canary/canary.ts';
import { afterVerdict, verdictOf, type CanaryFacts, type Verdict } from '../../scaling/canary/verdict.ts';
import { instanceCount } from '../../scaling/instance-count.ts';
import type { PhaseInput, PhasePlan } from '../phase.ts';
import { asksForDrill, drillCanary, drillVerdict, isAwaited } from '../../scaling/canary/drill-canary.ts';
import { servingOf, withServing } from '../../release/serving.ts';
import type { ReleaseStep } from '../../release/state.ts';
import type { RolloutRequest } from '../../scaling/rollout-request.ts';

export interface JudgedCanary {
  readonly service: Service;
  readonly canary: Canary;
  /** Undefined once it has been promoted or aborted. */
  readonly verdict: Verdict | undefined;
}

export function planCanaries(input: PhaseInput): PhasePlan<ReleaseStep> {
  const judged = judgeCanaries(input);
  const planned = judged.map((one) => ({ ...one, next: nextState(one, input) }));
  const canaries = {
    ...Object.fromEntries(
      Object.entries(input.desired.canaries ?? {}).filter(([, { hasEnded }]) => hasEnded),
    ),
    ...Object.fromEntries(
      planned.flatMap(({ service, next }) => (next === undefined ? [] : [[service.name, next] as const])),
    ),
    ...begunDrill(input),
  };
  const changes = planned
    .filter(({ verdict }) => verdict?.kind === 'advance' || verdict?.kind === 'abort')
    .map(
      ({ service, canary, verdict, next = canary }) =>
        `${service.name}: ${describeCanary({ service, canary: next, verdict })}`,
    );
  const isSame =
    input.desired.active === undefined || isDeepStrictEqual(canaries, input.desired.canaries ?? {});
  return {
    steps: isSame ? [] : [{ kind: 'update-canaries', canaries, changes }],
    waiting: judged
      .filter(({ canary }) => keepsOldVersion(canary))
      .map((one) => ({ part: one.service.name, reason: describeCanary(one) })),
  };
}

function requestFor(service: string, { desired }: PhaseInput): RolloutRequest | undefined {
  return new Map(Object.entries(desired.rolloutRequests ?? {})).get(service);
}

/** A drill begins only while no release and no other canary is in progress. */
function begunDrill(input: PhaseInput): Record<string, Canary> {
  const { latest, active, accepted = active, canaries = {} } = input.desired;
  const { instances, now } = input.observed;
  if (active !== latest || active !== accepted || Object.keys(withoutEnded(canaries)).length > 0) return {};
  const drills = latest.app.services.flatMap(({ name, rollout }) => {
    const request = requestFor(name, input);
    if (rollout === undefined || !asksForDrill(request, now)) return [];
    const ids = instances.filter(({ service }) => service === name).map(({ id }) => id);
    return [[name, drillCanary(latest.templates[name] ?? '', ids, request.stage, now)] as const];
  });
  return Object.fromEntries(drills);
}

function decide(facts: CanaryFacts, now: number): Verdict {
  const { canary, steps } = facts;
  const verdict = verdictOf(facts);
  return canary.isDrill ? drillVerdict(canary, verdict, steps.steps, now) : verdict;
}

export function describeCanary({ service, canary, verdict }: JudgedCanary): string {
  if (isRolledBack(canary) || verdict?.kind === 'abort')
    return `its canary was rolled back: ${(verdict ?? canary).reason}`;
  if (canary.phase === 'promoted')
    return `the new version has all users${verdict === undefined ? '' : `: ${verdict.reason}`}`;
  const advice = verdict?.kind === 'pause' ? `. To continue: holdfast rollout promote ${service.name}` : '';
  return `canary at ${canary.share} %${verdict === undefined ? '' : `: ${verdict.reason}`}${advice}`;
}

export function judgeCanaries(input: PhaseInput): JudgedCanary[] {
  const judged = (input.desired.active?.app.services ?? []).flatMap((service) => {
    const canary = canaryOf(withoutEnded(input.desired.canaries), service.name);
    const facts = canary && factsOf(service, canary, input);
    return canary === undefined
      ? []
      : [{ service, canary, verdict: facts && decide(facts, input.observed.now) }];
  });
  const running = judged.filter(({ verdict }) => verdict !== undefined);
  const failed = running.find(({ verdict }) => verdict?.kind === 'abort');
  return judged.map((one) => {
    if (one.verdict === undefined || one.verdict.kind === 'abort') return one;
    if (failed !== undefined)
      return {
        ...one,
        verdict: {
          kind: 'abort',
          reason: `in ${failed.service.name}, ${failed.verdict?.reason}`,
        },
      };
    const behind = running.find((other) => milestoneOf(other) < milestoneOf(one));
    return behind !== undefined && one.verdict.kind === 'advance'
      ? { ...one, verdict: { kind: 'wait', reason: `waits for the canary of ${behind.service.name}` } }
      : one;
  });
}

/** Returns 1 for a canary that has or is about to get all users, and 2 if it has passed that step too. */
function milestoneOf({ canary, verdict }: JudgedCanary): number {
  const { phase, share } = verdict?.kind === 'advance' ? verdict.to : canary;
  return Number(share === ALL_USERS) + Number(phase === 'promoted');
}

/** Returns undefined for a canary that is not under way, or that is about to start again. */
export function factsOf(service: Service, canary: Canary, input: PhaseInput): CanaryFacts | undefined {
  const { desired, observed } = input;
  const { name, rollout: steps } = service;
  if (
    steps === undefined ||
    !isUnderWay(canary) ||
    desired.active === undefined ||
    !belongsToRevision(canary, desired.active.templates[name])
  )
    return undefined;
  const stable = instancesOf(name, canary, 'stable', input);
  const fresh = instancesOf(name, canary, 'canary', input);
  const formats = (instances: readonly InstanceObservation[]): number[] =>
    instances.flatMap(({ session }) => session?.answer?.formatVersion ?? []);
  const { structure, lacks = [], backends } = observed.router;
  const isServed = ({ id, state }: InstanceObservation): boolean =>
    state !== 'ready' ||
    (canary.servingIds?.includes(id) === true &&
      backends[name]?.servers.some((one) => one.name === id && one.up) === true);
  return {
    canary,
    steps,
    evidence: input.evidence?.get(name),
    request: requestFor(name, input),
    isRouted:
      structure === withServing(desired.active, servingOf(desired)).structure &&
      lacks.length === 0 &&
      fresh.every(isServed),
    unready: lackOf(service, fresh, input),
    isInMaintenance: desired.maintenance !== undefined,
    hasNewerSessions: Math.max(...formats(fresh)) > Math.min(...formats(stable)),
  };
}

function lackOf(
  service: Service,
  instances: readonly InstanceObservation[],
  { desired }: PhaseInput,
): string | undefined {
  const count = instanceCount(service, desired.scale);
  const ready = instances.filter(
    ({ state, session }) =>
      state === 'ready' && (service.stateful?.handoff !== true || (session?.answer?.epoch ?? 0) > 0),
  );
  return ready.length < count ? `${ready.length} of ${count} ready` : undefined;
}

/** Returns a version's instances, without those that are being removed. */
export function instancesOf(
  service: string,
  canary: Canary,
  version: 'stable' | 'canary',
  { observed }: PhaseInput,
): InstanceObservation[] {
  // A machine restarts a dead instance under its id, but a dead pod stays dead.
  const gone = observed.rollouts === undefined ? ['leaving'] : ['leaving', 'dead'];
  return observed.instances.filter(
    (one) => one.service === service && !gone.includes(one.state) && versionOf(canary, one) === version,
  );
}

function isServer({ state }: InstanceObservation): boolean {
  return state === 'ready' || state === 'unready';
}

/** Returns undefined when nothing is left to remember. */
function nextState(
  { service: { name }, canary, verdict }: JudgedCanary,
  input: PhaseInput,
): Canary | undefined {
  const { now } = input.observed;
  const revision = input.desired.active?.templates[name] ?? '';
  if (keepsOldVersion(canary) && !belongsToRevision(canary, revision))
    return withRevision(name, canary, revision, input);
  const ids = (version: 'stable' | 'canary', counts: typeof isServer = () => true): string[] =>
    instancesOf(name, canary, version, input)
      .filter(counts)
      .map(({ id }) => id)
      .toSorted();
  const next = {
    ...canary,
    stableIds: ids('stable'),
    canaryIds: ids('canary'),
    servingIds: ids('canary', isServer),
    ...(canary.hasFailed && { rejectedIds: rejectedIds(name, canary, input) }),
  };
  if (verdict !== undefined) return afterVerdict(next, verdict, now);
  if (!isOver(next, revision, input) || isAwaited(next, requestFor(name, input), now)) return next;
  return ended(next, revision);
}

function ended(canary: Canary, active: string): Canary | undefined {
  return canary.phase === 'promoted' && canary.revision === active
    ? { ...canary, hasEnded: true }
    : undefined;
}

/** These include the draining instances, whose users would otherwise stay. */
function rejectedIds(name: string, canary: Canary, { observed }: PhaseInput): string[] {
  return observed.instances
    .filter((one) => one.service === name && one.state !== 'dead' && versionOf(canary, one) === 'canary')
    .map(({ id }) => id)
    .toSorted();
}

/** A changed secret changes the revision without a release. */
function withRevision(
  name: string,
  canary: Canary,
  revision: string,
  { desired, observed }: PhaseInput,
): Canary {
  const isOld = [canary.from, desired.accepted?.templates[name]].includes(revision);
  return isOld || canary.isDrill ? withdrawn(canary) : revised(canary, revision, observed.now);
}

function isOver(
  { phase, revision, stableIds, canaryIds }: Canary,
  active: string,
  { desired }: PhaseInput,
): boolean {
  if (phase === 'withdrawn')
    return revision === active || (canaryIds.length === 0 && desired.refused === undefined);
  const isAccepted = (desired.accepted ?? desired.active) === desired.active;
  return phase === 'promoted' && (revision !== active || (stableIds.length === 0 && isAccepted));
}

/** The longest that a promoted canary holds the next release back, which may be the fix for what blocks it, in ms. */
const PROMOTION_MS = 600_000;

/** The next canary is compared with the last known good release, which a promoted one is about to become. */
export function awaitsPromotion({
  desired: { latest, active, accepted = active, canaries = {} },
  observed,
}: PhaseInput): boolean {
  return (
    active !== accepted &&
    latest !== accepted &&
    Object.values(canaries).some(
      ({ phase, since }) => phase === 'promoted' && observed.now - since < PROMOTION_MS,
    )
  );
}
