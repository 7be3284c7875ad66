/** What follows from the answers of instances that hand sessions over: whom to ask, who is still there, and what of it a round decides on. */
import { inUrl } from '../../base/host-and-port.ts';
import type { Member } from '../../protocol/told-table.ts';
import type { Heard, Listened } from '../../routing/hand-over/session-watch.ts';
import type { InstanceObservation, SessionObservation } from '../observation.ts';
import { PORTS } from './objects/names.ts';
import type { Fate } from './observe/session-fates.ts';

export interface ListenedPod extends Omit<Listened, 'newest'> {
  readonly service: string;
  readonly host: string;
}

export interface Fates {
  readonly members: readonly Member[];
  readonly byIncarnation: ReadonlyMap<string, Fate>;
}

export function listenedTo(
  { id, service, incarnation, host, state, mayRun }: InstanceObservation,
  token: string | undefined,
): ListenedPod[] {
  const isOver = state === 'dead' && mayRun !== true;
  if (token === undefined || host === '' || isOver) return [];
  return [{ id, service, host, life: incarnation, url: `http://${inUrl(host)}:${PORTS.sessions}`, token }];
}

/** A pod that was given up on a node that does not answer, and answers all the same: it has what others are to get. */
export function stillThere(instance: InstanceObservation, heard: Heard | undefined): InstanceObservation {
  const { id, state, mayRun } = instance;
  if (state !== 'dead' || mayRun !== true || heard === undefined) return instance;
  const isHeard = !heard.isSilent && heard.isRefused !== true && answerOf(id, heard) !== undefined;
  return isHeard ? { ...instance, state: 'leaving' } : instance;
}

/** Until an instance has said who it is, it may be the one of its name. */
export function isMember({ id, state, session }: InstanceObservation, member: Member): boolean {
  if (state === 'dead' || session === undefined) return false;
  const { member: own } = session;
  return own === undefined ? id === member.id : own.incarnation === member.incarnation;
}

/** Of whoever got the address of a pod that is gone, nothing is believed. */
export function answerOf(id: string, heard: Heard | undefined): Heard['answer'] {
  return heard?.answer?.instance === id ? heard.answer : undefined;
}

/** Undefined for an instance that no table means any more: another one has its name, or nothing but that is left. */
export function sessionOf(
  { id, host, port }: InstanceObservation,
  heard: Heard,
  { members, byIncarnation }: Fates,
): SessionObservation | undefined {
  const answer = answerOf(id, heard);
  const incarnation = answer?.incarnation ?? members.find((member) => member.id === id)?.incarnation;
  if (incarnation !== undefined && byIncarnation.get(incarnation) === 'ended') return undefined;
  // Whoever takes over from one that may live after all waits until that one may not answer any more.
  const isSilent = heard.isSilent || heard.isRefused === true;
  if (answer === undefined) return { isSilent };
  const url = `http://${inUrl(host)}:${PORTS.sessions}`;
  const http = `http://${inUrl(host)}:${port}`;
  return { isSilent, answer, member: { id, incarnation: answer.incarnation, url, http } };
}

/** Of what rounds decide on; not of what changes with every write. */
export function digestOf(heard: ReadonlyMap<string, Heard>): string {
  return JSON.stringify(
    [...heard].map(([id, { isSilent, isRefused, answer }]) => {
      const about = [id, isSilent, isRefused];
      if (answer === undefined) return about;
      const { incarnation, epoch, frozenFor, lacking, incomplete, alone } = answer;
      return [...about, incarnation, epoch, frozenFor, lacking.length, incomplete, alone];
    }),
  );
}
