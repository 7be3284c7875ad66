/** The `bad-canary` drill starts a canary that fails some requests, and expects Holdfast to roll it back on its own. */
import { randomUUID } from 'node:crypto';
import { pollUntil } from '@holdfast/base';
import { DRILL_PHASE_MS, type RolloutStatus, type Status } from '@holdfast/engine/status';
import { allAreReady, DrillNotApplicable, type ActiveDrill, type Fault } from './fault.ts';

/** @throws DrillNotApplicable */
export function badCanary({ app, status, control, interrupted: signal, patience }: ActiveDrill): Fault {
  // The virtual users' sticky sessions would stay on the old version.
  const { name } =
    app.services.find(({ rollout, stateful }) => rollout !== undefined && stateful?.handoff !== false) ?? {};
  if (name === undefined)
    throw new DrillNotApplicable('no service that is stateless or has handoff has `rollout`');
  const rolloutIn = (of: Status | undefined): RolloutStatus | undefined =>
    of?.services.find((service) => service.name === name)?.rollout;
  const earlier = rolloutIn(status)?.stage;
  const found = { moved: [] as string[], lost: [] };
  let last: RolloutStatus | undefined;
  let step: RolloutStatus | undefined;
  const hasEnded = async (): Promise<boolean> => {
    const now = await control.status();
    last = [rolloutIn(now)].find((one) => one?.stage !== earlier);
    if (last?.state === 'serving') step = last;
    // Requests fail until every router has followed, which only the whole status shows.
    return last?.state === 'aborted' && now?.state === 'ready';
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
