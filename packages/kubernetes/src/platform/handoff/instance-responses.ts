/**
 * Interprets the responses of instances with handoff: which instances to poll, which are still alive, and which
 * reported fields the planner depends on.
 */
import { inUrl } from '@holdfast/base/network';
import type { InstanceObservation } from '@holdfast/engine/platform';
import type { PollResult, PollTarget } from '@holdfast/router/handoff';
import type { Member } from '@holdfast/sessions/protocol';
import { PORTS } from '../objects/names.ts';
import type { MemberLiveness } from './member-liveness.ts';

export interface PolledPod extends Omit<PollTarget, 'newest'> {
  readonly service: string;
  readonly host: string;
}

export interface TableLiveness {
  readonly members: readonly Member[];
  readonly byIncarnation: ReadonlyMap<string, MemberLiveness>;
}

export function pollTargetOf(
  { id, service, incarnation, host, state, mayRun }: InstanceObservation,
  token: string | undefined,
): PolledPod[] {
  const isOver = state === 'dead' && mayRun !== true;
  if (token === undefined || host === '' || isOver) return [];
  return [{ id, service, host, runId: incarnation, url: `http://${inUrl(host)}:${PORTS.sessions}`, token }];
}

/**
 * Treats a pod that was given up on an unreachable node, but still responds, as draining. It holds sessions that can
 * still be handed off.
 */
export function reviveIfResponding(
  instance: InstanceObservation,
  result: PollResult | undefined,
): InstanceObservation {
  const { id, state, mayRun } = instance;
  if (state !== 'dead' || mayRun !== true || result === undefined) return instance;
  const hasResponded = !result.isSilent && result.isRefused !== true && responseOf(id, result) !== undefined;
  return hasResponded ? { ...instance, state: 'leaving' } : instance;
}

/** Until an instance has reported its run id, it is assumed to be the member with its name. */
export function isMember({ id, state, session }: InstanceObservation, member: Member): boolean {
  if (state === 'dead' || session === undefined) return false;
  const { member: own } = session;
  return own === undefined ? id === member.id : own.incarnation === member.incarnation;
}

/** Ignores a response from another process that has been given a deleted pod's IP address. */
export function responseOf(id: string, result: PollResult | undefined): PollResult['answer'] {
  return result?.answer?.instance === id ? result.answer : undefined;
}

/** Returns undefined for an instance whose run has ended, even if its pod or its name still exists. */
export function sessionOf(
  { id, host, port, isNodeSilent }: InstanceObservation,
  result: PollResult,
  { members, byIncarnation }: TableLiveness,
): InstanceObservation['session'] {
  const answer = responseOf(id, result);
  const incarnation = answer?.incarnation ?? members.find((member) => member.id === id)?.incarnation;
  if (incarnation !== undefined && byIncarnation.get(incarnation) === 'ended') return undefined;
  // A refused connection counts as unresponsive, not as dead. The successor of an instance that may be alive must wait
  // until that instance is no longer allowed to respond.
  const isSilent = result.isSilent || result.isRefused === true;
  // A new leader has no answers yet, but need not wait for one from a silent node.
  if (answer === undefined) return { isSilent: isSilent || isNodeSilent === true };
  const url = `http://${inUrl(host)}:${PORTS.sessions}`;
  const http = `http://${inUrl(host)}:${port}`;
  return { isSilent, answer, member: { id, incarnation: answer.incarnation, url, http } };
}

/**
 * Returns a digest of the fields that the planner depends on. It leaves out those that change with every session write.
 */
export function digestOf(heard: ReadonlyMap<string, PollResult>): string {
  return JSON.stringify(
    [...heard].map(([id, { isSilent, isRefused, answer }]) => {
      const about = [id, isSilent, isRefused];
      if (answer === undefined) return about;
      const { incarnation, epoch, frozenFor, lacking, incomplete, alone } = answer;
      return [...about, incarnation, epoch, frozenFor, lacking.length, incomplete, alone];
    }),
  );
}
