/** The `bad-canary` drill starts a canary that fails some requests, and expects Holdfast to roll it back on its own. */
import { randomUUID } from 'node:crypto';
import { pollUntil } from '../../base/poll.ts';
import { canariesOf, type ServiceRollout } from '../../client/canaries.ts';
import { DRILL_PHASE_MS } from '../../scaling/canary/drill-canary.ts';
import { allAreReady, DrillNotApplicable, type ActiveDrill, type Fault } from './fault.ts';

/** @throws DrillNotApplicable */
export function badCanary({ app, status, control, interrupted: signal, patience }: ActiveDrill): Fault {
  // The virtual users' sticky sessions would stay on the old version.
  const { name } =
    app.services.find(({ rollout, stateful }) => rollout !== undefined && stateful?.handoff !== false) ?? {};
  if (name === undefined)
    throw new DrillNotApplicable('no service that is stateless or has handoff has `rollout`');
  const earlier = status.services.find((service) => service.name === name)?.rollout?.stage;
  const found = { moved: [] as string[], lost: [] };
  let last: ServiceRollout | undefined;
  let step: ServiceRollout | undefined;
  const hasEnded = async (): Promise<boolean> => {
    last = (await canariesOf(control, name)).find(({ stage }) => stage !== earlier);
    if (last?.state === 'serving') step = last;
    return last?.state === 'aborted' && last.canary.instances.length === 0;
  };
  return {
    victims: [name],
    async act() {
      await control.steerRollouts({ [name]: { action: 'drill', stage: randomUUID(), at: Date.now() } });
      await pollUntil(hasEnded, { interval: control.pace, timeout: patience + DRILL_PHASE_MS, signal });
      if (last === undefined)
        return `no canary of ${name} began; check that this clock agrees with the controller's`;
      if (step === undefined || !/failed \d+ of/.test(last.message))
        return `the errors of ${name} were not found, for which the scenario must send it GET requests: ${last.message}`;
      found.moved.push(
        `${name} had ${step.share} % of the users on the bad version for ${Math.round((last.since - step.since) / 1_000)} s; ${last.message}`,
      );
      return undefined;
    },
    async finish() {
      await control.steerRollouts({ [name]: { action: 'abort', stage: last?.stage ?? '' } });
      return undefined;
    },
    isNoticed: allAreReady,
    found,
  };
}
