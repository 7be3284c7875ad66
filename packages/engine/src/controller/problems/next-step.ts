/** Chooses the command that shows more about a problem, and says for an outage whether to wait or to act. Pure. */
import { defined } from '@holdfast/base';
import { listed } from '@holdfast/base/text';
import { isFailedState } from '../../platform/components.ts';
import type { MemberStatus, Status } from '../../platform/status.ts';
import type { Symptom } from './order-problems.ts';

export function withNextStep(symptom: Symptom, status: Status): Symptom {
  const advice = symptom.effect === undefined ? undefined : adviceOf(symptom, status);
  return { ...symptom, ...defined({ command: commandOf(symptom, status), advice }) };
}

/** Returns undefined where the symptom's own command fits. */
function commandOf(symptom: Symptom, status: Status): string | undefined {
  const { kind, part, command } = symptom;
  if (kind === 'wait') return commandOfWait(symptom, status);
  if (command !== `logs ${part}`) return undefined;
  // A process that was killed, hangs or has never started has nothing about that in its own log.
  if (kind === 'instance' || kind === 'service-down') return symptom.hasOwnCause ? 'status' : undefined;
  if (part === 'backup') return 'backup status';
  if (part === 'database') return commandOfDatabase(status.database);
  return part === 'router' && !isFailedState(status.router.state) ? 'status' : undefined;
}

function commandOfWait({ scope }: Symptom, { services }: Status): string | undefined {
  if (services.some(({ name, rollout }) => name === scope && rollout?.preview !== undefined))
    return `rollout status ${scope}`;
  return scope === 'migrations' ? 'migrate status' : undefined;
}

function commandOfDatabase({ topology, state }: Status['database']): string | undefined {
  if (topology === 'external') return 'status';
  return topology === 'single' && isFailedState(state) ? undefined : 'database status';
}

const KEEPS_FAILING = 'Act: waiting is unlikely to fix this.';

function adviceOf({ kind, part, scope }: Symptom, status: Status): string | undefined {
  if (kind === 'database-down') return adviceOfDatabase(status.database);
  if (part === 'router' || part === 'ledger') return adviceOfProcess(status[part]);
  const instances = status.services.find(({ name }) => name === scope)?.instances;
  if (instances === undefined) return undefined;
  const starting = instances.find(({ state, failed }) => !failed && ['starting', 'dead'].includes(state));
  const unready = instances.filter(({ state }) => state === 'unready').map(({ id }) => id);
  if (starting !== undefined)
    return unready.length === 0
      ? `Wait: ${starting.id} is starting.`
      : `Wait: ${starting.id} is starting. That does not fix the failing health check of ${listed(unready)}.`;
  return instances.some(({ failed }) => failed)
    ? 'Act: its instances keep failing. Fix the cause, and release again.'
    : 'Act: its instances run, but fail their health check.';
}

/** Without a problem, it may never have run. */
function adviceOfProcess(component: Status['ledger']): string {
  if (isFailedState(component?.state)) return KEEPS_FAILING;
  const hasExited = component?.problem !== undefined && component.state !== 'starting';
  return hasExited ? 'Wait: Holdfast starts it again.' : 'Wait: Holdfast is starting it.';
}

function adviceOfDatabase({ topology, state, problem = '', members = [] }: Status['database']): string {
  if (topology === 'external')
    return 'Act: Holdfast does not run this database. Check it, and the way to it.';
  if (isFailedState(state)) return KEEPS_FAILING;
  const stuck = members.filter((member) => isStuck(member, problem));
  // Without a majority no write is acknowledged, so a failover would not help. Nor does one begin while a missing server may have later writes.
  if (stuck.length > 0 && (2 * stuck.length >= members.length || problem.includes('cannot prove')))
    return bringBack(stuck);
  if (state === 'ready') return 'Wait: Holdfast starts the replicas again.';
  return members.length > 1
    ? 'Wait: Holdfast promotes another server, or starts the primary again.'
    : 'Wait: Holdfast starts the server again.';
}

/** No command of Holdfast starts a server: it does that itself wherever it can, so the log has what prevents it. */
function bringBack(servers: readonly MemberStatus[]): string {
  const ids = servers.map(({ id }) => id);
  return `Act: bring back ${listed(ids)}. The database then continues by itself. Check the host and the disk of each, and then its log: holdfast logs ${ids[0]}`;
}

/** A server that waits for others has their condition in its own problem, and so has the database. */
function isStuck({ id, state, problem = '' }: MemberStatus, ofDatabase: string): boolean {
  if (state === 'ready') return false;
  if (ofDatabase.includes('cannot prove')) return ofDatabase.includes(` ${id}: does not respond`);
  return (
    isFailedState(state) || (!problem.includes('cannot prove') && /does not (respond|answer)/.test(problem))
  );
}
