/**
 * Samples the routers' totals during each release, and reports what users saw. Nothing is asked between releases. It is only kept in
 * memory, so a new controller counts from where it took over, and says so.
 */
import { defined } from '@holdfast/base';
import { addCounts, type ResponseCounts, type TrafficTotals } from '@holdfast/router/plan';
import { hasOwnVolumes, listeningServices } from '@holdfast/spec';
import type { InstanceObservation } from '../../platform/observation.ts';
import type { ResolvedApp, VersionProbes } from '../../platform/platform.ts';
import type { ReleaseReport } from '../../platform/release-report.ts';
import { isClosed, servingOf } from '../../release/serving.ts';
import { SAMPLE_MS } from '../../scaling/canary/compare.ts';
import type { PhaseInput } from '../phase.ts';
import { hasDatabase } from '../progress.ts';
import {
  beginTraffic,
  countsIn,
  failureRate,
  sumOf,
  withCounts,
  type ServiceTraffic,
} from './service-traffic.ts';

/** How long a release that is ready is watched further while its failures prove nothing yet, in ms. */
const EVIDENCE_WAIT_MS = 10_000;

type Connect = () => VersionProbes | undefined;

export class ReleaseWatch {
  #release: WatchedRelease | undefined;

  /** @param isSettled whether the plan has nothing left to do */
  async observe(input: PhaseInput, isSettled: boolean, connect: Connect): Promise<ReleaseReport | undefined> {
    const known = this.#release;
    const isFollowed =
      known !== undefined && known.state !== 'ended' && known.key === keyOf(input.desired.latest);
    if (!isFollowed && !isSettled && isReleasing(input) && connect()?.totals !== undefined)
      this.#release = new WatchedRelease(input);
    await this.#release?.observe(input, isSettled, connect);
    return this.#release?.report;
  }
}

/** The same file may be resolved again, so versions are not compared by identity. */
function keyOf({ templates, migrationSet, app }: ResolvedApp): string {
  return JSON.stringify([templates, migrationSet, app.routes, app.router]);
}

function isOutdated({ service, template }: InstanceObservation, { desired }: PhaseInput): boolean {
  return template !== desired.latest.templates[service];
}

function hasFailed({ desired, observed }: PhaseInput): boolean {
  return (
    desired.refused !== undefined ||
    observed.migrations.state === 'held' ||
    servingOf(desired).idle !== undefined
  );
}

/** A restart changes the last known good version too, so only its instances show it. A drill's canary is no release. */
function isReleasing(input: PhaseInput): boolean {
  const { latest, accepted } = input.desired;
  const { router, instances } = input.observed;
  if (accepted === undefined || router.state !== 'ready' || hasFailed(input)) return false;
  if (servingOf(input.desired).services.some(({ isCopy }) => isCopy)) return false;
  return (
    (latest !== accepted && keyOf(latest) !== keyOf(accepted)) ||
    instances.some((one) => one.state === 'ready' && isOutdated(one, input))
  );
}

function isUp(name: string, { observed }: PhaseInput): boolean {
  return observed.instances.some(({ service, state }) => service === name && state === 'ready');
}

/** Returns the services whose failures are not the release's fault, which includes the downtime that their file asks for. */
function expectedOutages(input: PhaseInput): string[] {
  const { latest } = input.desired;
  return listeningServices(latest.app)
    .filter((service) => {
      const stopsFirst = service.strategy === 'recreate' || hasOwnVolumes(service);
      const isDown = !isUp(service.name, input) && !isClosed(service.name, servingOf(input.desired));
      return !hasDatabase(input) || (stopsFirst && isDown);
    })
    .map(({ name }) => name);
}

class WatchedRelease {
  readonly key: string;
  state: ReleaseReport['state'] = 'running';
  readonly #since: number;
  /** The last totals of each router. */
  readonly #readings = new Map<string, TrafficTotals['services']>();
  #services: readonly ServiceTraffic[] | undefined;
  /** The services that have had an expected outage since the last sample. */
  #outages = new Set<string>();
  #sampledAt = -Infinity;
  #settledAt: number | undefined;
  #gap: string | undefined;

  constructor({ desired: { latest, active = latest, accepted = latest }, observed }: PhaseInput) {
    this.key = keyOf(latest);
    this.#since = Math.trunc(observed.now);
    if (keyOf(active) === this.key && this.key !== keyOf(accepted))
      this.#gap = 'the count began after the release';
  }

  get report(): ReleaseReport {
    const services = (this.#services ?? [])
      .filter(({ during }) => during.responses > 0 || during.cut !== undefined)
      .map(({ name, verdict, during, before }) => ({ name, verdict, during, before }));
    const gap = this.#readings.size > 0 ? this.#gap : 'no router has reported its counts';
    return { since: this.#since, state: this.state, services, ...defined({ gap }) };
  }

  async observe(input: PhaseInput, isSettled: boolean, connect: Connect): Promise<void> {
    if (this.state === 'ended') return;
    const { now, instances } = input.observed;
    this.#outages = this.#outages.union(new Set(expectedOutages(input)));
    const isFailed = hasFailed(input) || keyOf(input.desired.latest) !== this.key;
    const hasOld = instances.some((one) => one.state !== 'dead' && isOutdated(one, input));
    // A command reads the report as soon as the release is decided, so the figures must be fresh then.
    const isDecisive =
      isFailed || (isSettled && (this.#settledAt === undefined || (!hasOld && this.state === 'running')));
    if (isSettled) this.#settledAt ??= now;
    if (isDecisive || Math.abs(now - this.#sampledAt) >= 0.9 * SAMPLE_MS)
      this.#sample(input, (await connect()?.totals?.()) ?? []);
    this.state = isFailed ? 'ended' : this.#stateAt(now, isSettled, hasOld);
  }

  #stateAt(now: number, isSettled: boolean, hasOld: boolean): ReleaseReport['state'] {
    if (isSettled && this.#awaitsEvidence(now)) return 'watching';
    return this.#settledAt !== undefined && !hasOld ? 'ended' : 'running';
  }

  #awaitsEvidence(now: number): boolean {
    const services = this.#services ?? [];
    return (
      Math.abs(now - (this.#settledAt ?? now)) < EVIDENCE_WAIT_MS &&
      services.every(({ verdict }) => verdict !== 'worse') &&
      services.some(
        ({ verdict, wasUp, during, before }) =>
          verdict === 'suspect' || (wasUp && failureRate(during) > failureRate(before)),
      )
    );
  }

  #sample(input: PhaseInput, routers: readonly TrafficTotals[]): void {
    const { now } = input.observed;
    this.#sampledAt = now;
    if (routers.length === 0) return;
    const at = now - this.#since;
    if (this.#readings.size === 0 && at > 0) this.#gap = 'the count began after the release';
    const known =
      this.#services ??
      listeningServices(input.desired.latest.app).map(({ name }) =>
        beginTraffic(name, routers, isUp(name, input)),
      );
    const isSettled = this.#settledAt !== undefined || hasFailed(input);
    this.#services = known.map((traffic) => {
      const counts = sumOf(routers.map((router) => this.#growth(router, traffic.name, at)));
      return withCounts(traffic, { counts, at, isOutage: this.#outages.has(traffic.name), isSettled });
    });
    for (const { meter, services } of routers) this.#readings.set(meter, services);
    this.#outages = new Set();
  }

  /** A router that has started during the release has counted nothing else. Any other is counted from its first reading. */
  #growth({ meter, age, services }: TrafficTotals, name: string, at: number): ResponseCounts {
    const last = this.#readings.get(meter) ?? (this.#readings.size > 0 && age <= at ? {} : services);
    return addCounts(countsIn(services, name), countsIn(last, name), -1);
  }
}
