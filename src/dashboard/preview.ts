/** Says what an action would do, before it is done. Pure. */
import type { App, Service } from '../app/model.ts';
import { UserError } from '../base/errors.ts';
import { counted, duration } from '../base/format.ts';
import { unreplicatedRows } from '../client/database/members.ts';
import { requireService, requireWithinBounds } from '../scaling/override-checks.ts';
import type { Action, Preview, Snapshot } from './view.ts';

type Facts = Pick<Snapshot, 'status' | 'standby' | 'flags'>;

/** @throws UserError when the action is not possible */
export function previewOf(action: Action, app: App, facts: Facts): Preview {
  const { command, ...rest } = describe(action, app, facts);
  return { ...rest, command: `holdfast ${command}${facts.flags}` };
}

function describe(action: Action, app: App, facts: Facts): Preview {
  if (action.kind === 'switchover') return ofSwitchover(facts);
  const service = requireService(app, action.service);
  const current = facts.status.services.find(({ name }) => name === service.name)?.wanted ?? 0;
  if (action.kind === 'restart') return ofRestart(service, current);
  requireWithinBounds(app, service.name, action.count);
  return ofScale(service, current, action.count);
}

function ofScale(service: Service, from: number, to: number): Preview {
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
    command: `scale ${name}=${to}`,
  };
}

function autoscalingOf({ instances: { min: _min, max: _max, ...targets } }: Service): string[] {
  const isAutoscaled = Object.values(targets).some((target) => target !== undefined);
  return isAutoscaled ? ['The service is autoscaled, so the number will go on following the load.'] : [];
}

function ofRestart(service: Service, count: number): Preview {
  const instances = counted(count, 'instance');
  return {
    title: `Restart ${service.name}`,
    effects:
      service.strategy === 'recreate'
        ? [`${instances} will stop before any new one starts, so the service is unavailable meanwhile.`]
        : [`${instances} will be replaced, one at a time.`, sessionsOf(service)],
    command: `restart ${service.name}`,
  };
}

function sessionsOf({ stateful }: Service): string {
  if (stateful === undefined) return 'Requests in progress may finish first.';
  return stateful.handoff
    ? 'Sessions are handed off, so users stay logged in.'
    : `A draining instance keeps its users for up to ${duration(stateful.drain)}. Sessions that are still in use then are lost.`;
}

function ofSwitchover({ status: { database }, standby }: Facts): Preview {
  const { members = [] } = database;
  const primary = members.find(({ role }) => role === 'primary')?.id;
  if (primary === undefined || standby === undefined)
    throw new UserError('there is no standby to promote right now. See: holdfast database status');
  const lost = unreplicatedRows(members);
  if (lost.length > 0) throw new UserError(['a switchover would lose rows:', ...lost].join('\n  '));
  return {
    title: `Switch over from ${primary} to ${standby}`,
    effects: [
      `Writes pause until ${standby} has every transaction, and then it becomes the primary.`,
      `Connections to ${primary} are closed, and it continues as a replica.`,
    ],
    command: 'database switchover',
  };
}
