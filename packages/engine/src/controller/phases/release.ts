/**
 * The release phase ends the trial of the active version. Once every service that it changes is ready, it is accepted as the last
 * known good one. If one of them does not become ready, or is worse than its old version, the whole release is rolled back.
 */
import type { Service } from '@holdfast/spec';
import { schemaWarning } from '../../release/schema-warning.ts';
import { isHeld, keepsOld, servingOf } from '../../release/serving.ts';
import { sourceOf, type ReleaseStep } from '../../release/state.ts';
import type { PhaseInput, PhasePlan } from '../phase.ts';
import { progressOf } from '../progress.ts';
import { isUpToDate } from './objects.ts';

export function planRelease(input: PhaseInput): PhasePlan<ReleaseStep> {
  const step = isOnTrial(input) ? outcomeOf(input) : undefined;
  return { steps: step === undefined ? [] : [step], waiting: [] };
}

/** A version that does not run proves nothing. */
function isOnTrial({ desired }: PhaseInput): boolean {
  const { active, accepted, refused } = desired;
  return active !== undefined && active !== accepted && refused === undefined && !servingOf(desired).idle;
}

function outcomeOf(input: PhaseInput): ReleaseStep | undefined {
  const serving = servingOf(input.desired);
  const changed = changedServices(input).map((service) => ({
    name: service.name,
    // A worker that maintenance holds is judged once it runs.
    ...(isUpToDate(service.name, input.observed) && !isHeld(service, serving)
      ? progressOf(service, input)
      : { state: 'changing', problem: undefined }),
  }));
  const stuck = changed.filter(({ state }) => state === 'stuck');
  const reasons = [
    ...stuck.map(({ name, problem }) => `${name}: ${problem ?? 'it did not become ready in time'}`),
    ...serving.services.flatMap(({ service, failure }) =>
      failure === undefined ? [] : `${service}: ${failure}`,
    ),
  ];
  if (reasons.length > 0 && canGoBack(input))
    return {
      kind: 'roll-back',
      reason: [reasons.join('; '), ...caveats(input)].join('. '),
      stuck: stuck.map(({ name }) => name),
    };
  const isComplete =
    changed.every(({ state }) => state === 'complete') && !keepsOld(serving) && serving.closed === undefined;
  return isComplete && input.observed.router.state === 'ready' ? { kind: 'accept' } : undefined;
}

/** Returns what the user must know about an automatic rollback, in sentences without their full stop. */
function caveats(input: PhaseInput): string[] {
  const { active, accepted, recreation } = input.desired;
  const hasStarted = ({ name }: Service): boolean =>
    active?.templates[name] !== accepted?.templates[name] &&
    input.observed.instances.some(
      ({ service, template, waitsForCluster }) =>
        service === name && template === active?.templates[name] && waitsForCluster !== true,
    );
  const warning = schemaWarning(changedServices(input).filter(hasStarted));
  return [
    ...(warning === undefined ? [] : [warning]),
    ...(recreation?.isPending === true ? ['A corrected release needs --recreate again'] : []),
  ];
}

/** A service that the release leaves alone neither holds it up nor rolls it back. */
function changedServices({ desired: { active, accepted } }: PhaseInput): Service[] {
  return (active?.app.services ?? []).filter((service) => {
    const before = accepted?.app.services.find(({ name }) => name === service.name);
    return (
      before === undefined ||
      sourceOf(before, accepted) !== sourceOf(service, active) ||
      accepted?.templates[service.name] !== active?.templates[service.name]
    );
  });
}

/**
 * If nothing is left of the last known good version, neither its instances nor its code, the new one keeps trying.
 * The same holds if a service that was replaced without overlap could not be started again.
 */
function canGoBack({ desired: { accepted, recreation }, observed }: PhaseInput): boolean {
  if (recreation?.services.some((name) => observed.lacksCode?.accepted[name] !== undefined) === true)
    return false;
  return (accepted?.app.services ?? []).some(
    ({ name }) =>
      observed.lacksCode?.accepted[name] === undefined ||
      observed.instances.some(
        ({ service, state, template }) =>
          service === name && state === 'ready' && template === accepted?.templates[name],
      ),
  );
}
