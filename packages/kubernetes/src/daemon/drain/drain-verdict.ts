/** Decides from the routers' responses whether an instance is drained. Pure. */
import { parseJson } from '@holdfast/base';

/** One router's view of the instance. */
export interface RouterDrainState {
  readonly closed: boolean;
  readonly users: number;
  /** Every instance stops, so none could take this one's sessions. */
  readonly isReplicaSite?: true;
}

/** The response of every router that DNS lists, by address. It is undefined if there was no valid response. */
export type RouterDrainStates = ReadonlyMap<string, RouterDrainState | undefined>;

/** After this many consecutive polls without any router, the application is assumed to be deleted. */
export const POLLS_WITHOUT_ROUTERS = 3;

export interface DrainPoll {
  readonly routers: RouterDrainStates;
  /** The number of slots that the instance still owns or backs up, or undefined if it does not respond. */
  readonly slots: number | undefined;
}

/** `absent` is the number of consecutive polls, including this one, that found no router. */
export function isDrained({ routers, slots }: DrainPoll, absent: number): boolean {
  if (routers.size === 0) return absent >= POLLS_WITHOUT_ROUTERS;
  const haveLeft = [...routers.values()].every((answer) => answer?.closed === true && answer.users === 0);
  return haveLeft && (slots === 0 || [...routers.values()].every((answer) => answer?.isReplicaSite));
}

/** Describes what the drain is waiting for, in one sentence. */
export function describePoll({ routers, slots }: DrainPoll): string {
  if (routers.size === 0) return 'no router was found';
  const parts = [...routers].map(([router, answer]) => {
    if (answer === undefined) return `router ${router} does not answer`;
    const users = `${answer.users} ${answer.users === 1 ? 'user' : 'users'}`;
    return `router ${router}: ${answer.closed ? users : `${users}, and new ones may come`}`;
  });
  if (slots === undefined) parts.push('the instance does not report its slots');
  else if (slots > 0) parts.push(`the instance has ${slots} slots`);
  return parts.join('; ');
}

/** Returns the routers that have not responded. */
export function unanswered(answers: ReadonlyMap<string, unknown>): string[] {
  return [...answers.keys()].filter((router) => answers.get(router) === undefined);
}

/** Parses the number of slots that an instance owns or backs up from its JSON response. */
export function readSlots(text: string): number | undefined {
  const state = parseJson(text);
  if (typeof state !== 'object' || state === null) return undefined;
  const { owned, second } = state as { owned?: unknown; second?: unknown };
  return typeof owned === 'number' && typeof second === 'number' ? owned + second : undefined;
}

/** Parses a router's JSON response. */
export function readDrainState(text: string): RouterDrainState | undefined {
  const answer = parseJson(text);
  if (typeof answer !== 'object' || answer === null) return undefined;
  if (!('closed' in answer) || typeof answer.closed !== 'boolean') return undefined;
  if (!('users' in answer) || typeof answer.users !== 'number') return undefined;
  return {
    closed: answer.closed,
    users: answer.users,
    ...('isReplicaSite' in answer && { isReplicaSite: true }),
  };
}
