/** Says what an action would do, before it is done. Pure. */
import { UserError } from '@holdfast/base';
import { counted, duration } from '@holdfast/base/text';
import type { Top } from '@holdfast/client/database';
import {
  canaryOperation,
  killOperation,
  restartOperation,
  scaleOperation,
  switchoverOperation,
  type Operation,
} from '@holdfast/client/operations';
import {
  requireService,
  requireWithinBounds,
  type AppStatus,
  type RolloutStatus,
} from '@holdfast/engine/status';
import { ownsSessions, type App, type Service } from '@holdfast/spec';
import type { Action, Preview } from './view.ts';

export interface Proposal extends Omit<Preview, 'command'> {
  /** Its result is the sentence that confirms it. */
  readonly operation: Operation<string>;
}

function confirmed<Result>(
  operation: Operation<Result>,
  text: (result: Result) => string,
): Operation<string> {
  return { ...operation, run: async (client, target) => text(await operation.run(client, target)) };
}

/** @throws UserError when the action is not possible */
export function proposeChange(
  action: Exclude<Action, { kind: 'switchover' | 'kill' }>,
  {
    app,
    status,
    restartLoadsCode,
  }: { readonly app: App; readonly status: AppStatus; readonly restartLoadsCode: boolean },
): Proposal {
  const service = requireService(app, action.service);
  const { wanted: current = 0, rollout } = status.services.find(({ name }) => name === service.name) ?? {};
  if (action.kind === 'restart') return ofRestart(service, current, restartLoadsCode, status);
  if (action.kind !== 'scale') return ofCanary(action.kind, service, rollout);
  requireWithinBounds(app, service.name, action.count);
  return ofScale(service, current, action.count);
}

function ofScale(service: Service, from: number, to: number): Proposal {
  const { name, stateful } = service;
  if (from === to) throw new UserError(`${name} has ${counted(to, 'instance')} already`);
  const changed = counted(Math.abs(to - from), 'instance');
  const share = Math.round((100 * Math.abs(to - from)) / Math.max(from, to));
  const growing =
    stateful?.handoff === true ? sessionsOf(service) : 'Users with a session stay where they are.';
  const removal = to === 0 ? 'No instance is left: requests fail, and sessions end.' : sessionsOf(service);
  return {
    title: `Scale ${name} from ${from} to ${counted(to, 'instance')}`,
    effects: [
      to > from ? `${changed} will start, and get requests once ready.` : `${changed} will drain and stop.`,
      ...(stateful === undefined ? [] : [`About ${share} % of the slots get another owner.`]),
      ...(to < from ? [removal] : []),
      ...(to > from && stateful !== undefined ? [growing] : []),
      ...autoscalingOf(service),
    ],
    operation: confirmed(scaleOperation({ [name]: to }), () => `${name} is being scaled to ${to}.`),
  };
}

function autoscalingOf({ instances: { min: _min, max: _max, ...targets } }: Service): string[] {
  const isAutoscaled = Object.values(targets).some((target) => target !== undefined);
  return isAutoscaled ? ['The service is autoscaled, so the number will go on following the load.'] : [];
}

function ofRestart(service: Service, count: number, loadsCode: boolean, status: AppStatus): Proposal {
  const isRolledBack = status.services.some((one) => one.rollout?.state === 'aborted');
  const { name, strategy, rollout } = service;
  const instances = counted(count, 'instance');
  const replacement =
    loadsCode && rollout !== undefined && status.migrations.state !== 'held'
      ? `A canary will get users step by step, and replace ${instances} unless it is rolled back.`
      : `${instances} will be replaced. Several may drain at once, while enough others are ready.`;
  return {
    title: `Restart ${name}`,
    effects: [
      ...(loadsCode ? ['This releases the code that is in the folder now, even if it was rolled back.'] : []),
      ...(!loadsCode && isRolledBack
        ? [
            'This restarts the old version. The release stays rolled back until you deploy a corrected or the previous one.',
          ]
        : []),
      ...(strategy === 'recreate'
        ? [`${instances} will stop before any new one starts, so the service is unavailable meanwhile.`]
        : [replacement, sessionsOf(service)]),
    ],
    operation: confirmed(restartOperation(name), () => `${name} is being restarted.`),
  };
}

/** The title names the step, so that a confirmation does not apply to a later one. */
function ofCanary(
  action: 'promote' | 'promote-all' | 'abort',
  { name }: Service,
  rollout: RolloutStatus | undefined,
): Proposal {
  if (rollout?.preview === undefined) throw new UserError(`${name} has no canary now`);
  const operation = confirmed(
    canaryOperation(action, name),
    () => `The canary of ${name} was ${action === 'abort' ? 'aborted' : 'promoted'}.`,
  );
  if (action === 'abort')
    return {
      title: `Abort the canary of ${name}`,
      effects: [
        'All users go back to the old version, and the new instances stop.',
        'The whole release is rolled back, with its other services. Its migrations stay applied.',
      ],
      operation,
    };
  const { share, steps } = rollout;
  const next = (action === 'promote' ? steps.find((step) => step > share) : undefined) ?? 100;
  return {
    title:
      share === 100
        ? `Finish the canary of ${name}`
        : `Promote the canary of ${name} from ${share} % to ${next} %`,
    effects: [
      share === 100
        ? 'The old instances stop.'
        : `The new version gets ${next} % of the users, without waiting for this step's verdict.`,
      ...(share === 100
        ? []
        : ['It is still compared with the old version, and rolled back if it is worse.']),
    ],
    operation,
  };
}

const KILL_OUTCOMES = {
  ended: 'has ended',
  'rolling-back': 'keeps its locks until its rollback is complete',
  committing: 'keeps its locks until its commit is acknowledged',
} as const;

/** @throws UserError if the connection has finished its work meanwhile */
export function proposeKill(id: string, { connections }: Top): Proposal {
  const found = connections.find((one) => one.id === id);
  if (found === undefined) throw new UserError(`connection ${id} has finished meanwhile`);
  const { instance, owner, transaction, blocksInAll } = found;
  return {
    title: `Kill connection ${id} of ${instance ?? owner}`,
    effects: [
      'The connection is closed, and its client gets an error.',
      ...(transaction === undefined
        ? []
        : [
            `Its transaction is rolled back, which undoes ${counted(transaction.rowsChanged, 'changed row')}.`,
          ]),
      ...(blocksInAll === 0
        ? []
        : [`${counted(blocksInAll, 'connection waits', 'connections wait')} for it.`]),
    ],
    operation: confirmed(killOperation(id), ({ outcome }) => `Connection ${id} ${KILL_OUTCOMES[outcome]}.`),
  };
}

function sessionsOf(service: Service): string {
  if (!ownsSessions(service)) return 'Requests in progress may finish first.';
  const { stateful } = service;
  return stateful.handoff
    ? 'Sessions are handed off, so users stay logged in.'
    : `A draining instance keeps its users for up to ${duration(stateful.drain)}. Sessions that are still in use then are lost.`;
}

export function proposeSwitchover(primary: string, standby: string): Proposal {
  return {
    title: `Switch over from ${primary} to ${standby}`,
    effects: [
      `Writes pause until ${standby} has every transaction, and then it becomes the primary.`,
      `Connections to ${primary} are closed, and it continues as a replica.`,
    ],
    operation: confirmed(switchoverOperation(), () => 'The switchover is complete.'),
  };
}
