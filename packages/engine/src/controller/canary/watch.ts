/**
 * Collects the evidence on an application's canaries: it samples the routers' counters, and sends the smoke requests. It
 * is only kept in memory, so a new controller watches the current step again instead of passing it unseen.
 */
import { bypassPath, PREVIEW_HEADER, withBypass } from '@holdfast/router/config';
import type { VersionCounters } from '@holdfast/router/plan';
import { listeningServices, type SmokeRequest } from '@holdfast/spec';
import type { VersionProbes } from '../../platform/platform.ts';
import { canaryOf, isUnderWay, withoutEnded, type Canaries } from '../../scaling/canary/canary.ts';
import { compareVersions, SAMPLE_MS } from '../../scaling/canary/compare.ts';
import { combined, withSample, type TrafficSample } from '../../scaling/canary/traffic.ts';
import { trafficBetween } from './counted-traffic.ts';
import { stageOf, type CanaryEvidence, type CanaryFacts } from '../../scaling/canary/verdict.ts';
import type { PhaseInput } from '../phase.ts';
import { factsOf, instancesOf } from './phase.ts';
import { hasDatabase } from '../progress.ts';

/** A longer time between two samples is a jump of the clock or a pause of the controller. */
const LONGEST_GAP_MS = 5 * SAMPLE_MS;
/** The attempts span more than a failover that the controller has not noticed yet. */
const SMOKE_ATTEMPTS = 5;

/** Returns the value of the preview header that selects the new version of every service. */
export function previewTokens(canaries: Canaries = {}): string {
  return Object.values(canaries)
    .filter(isUnderWay)
    .map(({ token }) => token)
    .join(',');
}

export class CanaryWatch {
  #stages = new Map<string, StageWatch>();
  #sampledAt = -Infinity;

  async observe(
    input: PhaseInput,
    connect: () => VersionProbes | undefined,
  ): Promise<PhaseInput['evidence']> {
    const watched = (input.desired.active?.app.services ?? []).flatMap((service) => {
      const canary = canaryOf(input.desired.canaries, service.name);
      const facts = canary && factsOf(service, canary, input);
      if (facts === undefined) return [];
      // A step is watched again when its users come back.
      const stage = `${stageOf(facts.canary)}/${facts.isInMaintenance}`;
      return [{ facts, stage, watch: this.#stages.get(stage) ?? new StageWatch(service.name) }];
    });
    this.#stages = new Map(watched.map(({ stage, watch }) => [stage, watch]));
    const elapsed = Math.abs(input.observed.now - this.#sampledAt);
    // A timer of the same interval may fire a moment early.
    const access = watched.length > 0 && elapsed >= 0.9 * SAMPLE_MS ? connect() : undefined;
    if (access !== undefined) {
      const readings = await access.counters();
      this.#sampledAt = input.observed.now;
      const isUp =
        !awaitsOthers(input) && watched.every(({ facts }) => facts.isRouted && facts.unready === undefined);
      for (const { facts, watch } of watched) {
        watch.sample(facts, input, readings, Math.min(elapsed, LONGEST_GAP_MS));
        if (isUp && facts.canary.phase === 'starting') void watch.smokeTest(smokeRequests(input), access);
      }
    }
    return new Map(watched.map(({ watch }) => [watch.service, watch.evidence]));
  }
}

/** A smoke request may need the database, or the new version of a service without a canary, unless that has failed. */
function awaitsOthers(input: PhaseInput): boolean {
  const { active, canaries } = input.desired;
  const { observed } = input;
  if (!hasDatabase(input)) return true;
  if (active === undefined || active.app.smoke.length === 0) return false;
  return listeningServices(active.app).some(({ name }) => {
    const own = observed.instances.filter(({ service }) => service === name);
    if (canaryOf(withoutEnded(canaries), name) !== undefined || own.some(({ failed }) => failed))
      return false;
    const ready = own.filter(({ state }) => state === 'ready');
    return ready.length === 0 || ready.some(({ template }) => template !== active.templates[name]);
  });
}

function smokeRequests({ desired }: PhaseInput): SmokeRequest[] {
  const preview = { [PREVIEW_HEADER]: previewTokens(desired.canaries) };
  const bypass = desired.maintenance && bypassPath(desired.maintenance.token);
  return (desired.active?.app.smoke ?? []).map((request) =>
    withBypass({ ...request, headers: { ...request.headers, ...preview } }, bypass),
  );
}

/** Watches one phase or step of one canary. */
class StageWatch {
  readonly service: string;
  evidence: CanaryEvidence = {
    watchedFor: 0,
    downFor: { stable: 0, canary: 0 },
    crashes: { stable: 0, canary: 0 },
    comparison: compareVersions([], 0, { share: 0 }),
    smoke: { state: 'pending' },
  };
  #samples: readonly TrafficSample[] = [];
  /** The time since the watch began, in ms. */
  #clock = 0;
  /** The last counters of each HAProxy worker. */
  readonly #readings = new Map<string, VersionCounters>();
  /** The run ids at the last sample, by instance. */
  #runs: ReadonlyMap<string, string> | undefined;
  #smoke = { isRunning: false, passed: 0, failures: 0 };

  constructor(service: string) {
    this.service = service;
  }

  sample(facts: CanaryFacts, input: PhaseInput, readings: readonly VersionCounters[], elapsed: number): void {
    const { canary, isRouted } = facts;
    this.#clock += elapsed;
    const hasCounters = this.#count(facts, readings, !hasDatabase(input));
    const runs = this.#runs;
    const { instances } = input.observed;
    this.#runs = hasDatabase(input)
      ? new Map(instances.map(({ id, incarnation }) => [id, incarnation]))
      : undefined;
    if (runs === undefined || this.#runs === undefined) return;
    const { watchedFor, downFor, crashes } = this.evidence;
    const own = {
      stable: instancesOf(this.service, canary, 'stable', input),
      canary: instancesOf(this.service, canary, 'canary', input),
    };
    const isUp = eachVersion((version) => own[version].some(({ state }) => state === 'ready'));
    this.evidence = {
      ...this.evidence,
      watchedFor: watchedFor + (isRouted && hasCounters ? elapsed : 0),
      downFor: eachVersion((version) =>
        !isUp[version] && isUp.stable !== isUp.canary ? downFor[version] + elapsed : 0,
      ),
      crashes: eachVersion(
        (version) =>
          crashes[version] +
          own[version].filter(({ id, incarnation }) => (runs.get(id) ?? incarnation) !== incarnation).length,
      ),
      comparison: compareVersions(this.#samples, this.#clock, canary),
    };
  }

  /**
   * Each step begins with a reload, so a worker that follows it has counted nothing else, and is read from zero. That includes
   * the step's first seconds, and what an earlier controller has seen.
   * @returns whether any worker was read
   */
  #count(
    { canary, isRouted }: CanaryFacts,
    readings: readonly VersionCounters[],
    isOutage: boolean,
  ): boolean {
    const parts = readings
      .filter(({ worker }) => isRouted || this.#readings.has(worker))
      .map((now) => {
        const last = this.#readings.get(now.worker);
        this.#readings.set(now.worker, now);
        return eachVersion((version) =>
          trafficBetween(last, now, { service: this.service, version, ids: canary[`${version}Ids`] }),
        );
      });
    const traffic = eachVersion((version) => combined(parts.map((part) => part[version])));
    this.#samples = withSample(this.#samples, { ...traffic, at: this.#clock, isOutage });
    return parts.length > 0;
  }

  /** Continues with the request that failed last, because the earlier ones may not be safe to repeat. */
  async smokeTest(requests: readonly SmokeRequest[], access: VersionProbes): Promise<void> {
    const progress = this.#smoke;
    if (progress.isRunning || this.evidence.smoke.state !== 'pending') return;
    progress.isRunning = true;
    let smoke: CanaryEvidence['smoke'] = { state: 'passed' };
    for (const request of requests.slice(progress.passed)) {
      const { ok, method, path, found, expected } = await access.smoke(request);
      progress[ok ? 'passed' : 'failures'] += 1;
      if (ok) continue;
      smoke = {
        state: progress.failures < SMOKE_ATTEMPTS ? 'pending' : 'failed',
        problem: `${method} ${path}: ${found}, expected ${expected}`,
      };
      break;
    }
    this.evidence = { ...this.evidence, smoke };
    progress.isRunning = false;
  }
}

function eachVersion<Value>(of: (version: 'stable' | 'canary') => Value): Record<'stable' | 'canary', Value> {
  return { stable: of('stable'), canary: of('canary') };
}
