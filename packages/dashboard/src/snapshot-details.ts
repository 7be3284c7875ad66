/** Derives what the page shows beside the status, and points every recommended command at the application. Pure. */
import { restorableTimes, saveKeyAdvice, UNSAVED_KEY } from '@holdfast/backup/status';
import { withTargetFlags } from '@holdfast/base';
import { timeText } from '@holdfast/base/text';
import { stepLength, type Problem, type Status, type Symptom } from '@holdfast/engine/status';
import { routedKey } from '@holdfast/router/tables';
import type { App } from '@holdfast/spec';
import type { Snapshot } from './view.ts';

/** @param app it is undefined while the file cannot be read */
export function detailsOf(
  status: Status,
  app: App | undefined,
  flags: string,
): Pick<Snapshot, 'routes' | 'drains' | 'keySources' | 'stepEnds' | 'restore' | 'unsavedKey'> {
  const { routes = [], services = [] } = app ?? {};
  const stateful = services.flatMap(({ name, stateful: own }) => (own && app ? [{ name, own, app }] : []));
  const steps = status.services.flatMap(({ name, rollout }) => {
    const hold = services.find((one) => one.name === name)?.rollout?.hold;
    return rollout?.state === 'serving' && hold !== undefined
      ? [[name, rollout.since + stepLength(rollout.share, hold)] as const]
      : [];
  });
  const { from, until, keyExported } = status.backup ?? {};
  const times = from === undefined || until === undefined ? undefined : restorableTimes(from, until);
  return {
    routes: routes.map(({ host = '', path, service }) => ({ match: `${host}${path}`, service })),
    drains: Object.fromEntries(stateful.map(({ name, own }) => [name, own.drain])),
    keySources: Object.fromEntries(
      stateful.map((one) => [one.name, routedKey(one.app.services, one.name, '').keySource]),
    ),
    stepEnds: Object.fromEntries(steps),
    restore: times && { from: timeText(times[0]), until: timeText(times[1]) },
    unsavedKey: keyExported === false ? `${UNSAVED_KEY}. ${saveKeyAdvice(status.name, flags)}` : undefined,
  };
}

export function withFlags(problems: readonly Problem[], flags: string): Problem[] {
  const pointed = (one: Symptom): Symptom => ({
    ...one,
    reason: withTargetFlags(one.reason, flags),
    ...(one.advice !== undefined && { advice: withTargetFlags(one.advice, flags) }),
  });
  return problems.map((problem) => ({ ...pointed(problem), symptoms: problem.symptoms.map(pointed) }));
}
