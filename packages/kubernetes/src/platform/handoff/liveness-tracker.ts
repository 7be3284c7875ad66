/**
 * Tracks the liveness of owner table members: which pod each one responded from, whether it still runs there, and since
 * when it has been missing.
 */
import type { InstanceObservation } from '@holdfast/engine/platform';
import type { PollResult } from '@holdfast/router/handoff';
import type { Member } from '@holdfast/sessions/protocol';
import { responseOf, isMember, type TableLiveness } from './instance-responses.ts';
import type { Pod } from '../observe/kinds.ts';
import { livenessOfMembers, serviceContainer, type RunSighting } from './member-liveness.ts';

/**
 * How long a missing member is assumed to be possibly alive, in ms. This is longer than a backup owner waits for an
 * owner.
 */
const MISSING_MS = 5_000;

type Answer = NonNullable<PollResult['answer']>;

export class MemberLivenessTracker {
  /** The last sighting of each run id. */
  readonly #sightings = new Map<string, RunSighting>();
  /** The last response from each pod, by UID, which is used to recognize a new response. */
  readonly #lastResponses = new Map<string, Answer>();
  /** Since when each missing member has been missing, by run id. */
  readonly #missing = new Map<string, number>();

  /**
   * Records which run ids responded from which pods.
   * @param members the members of all tables; other run ids are forgotten once they stop responding
   */
  note(heard: ReadonlyMap<string, PollResult>, pods: readonly Pod[], members: readonly Member[]): void {
    for (const pod of pods) {
      const answer = responseOf(pod.metadata.name, heard.get(pod.metadata.name));
      const uid = pod.metadata.uid ?? '';
      if (answer === undefined || answer === this.#lastResponses.get(uid)) continue;
      const respondedAt = performance.now();
      this.#sightings.set(answer.incarnation, {
        uid,
        restarts: this.#restartsOf(pod, answer),
        heardAt: respondedAt,
      });
      this.#lastResponses.set(uid, answer);
    }
    const uids = new Set(pods.map(({ metadata }) => metadata.uid ?? ''));
    for (const uid of this.#lastResponses.keys()) if (!uids.has(uid)) this.#lastResponses.delete(uid);
    this.#forgetAllBut(
      new Set([...members, ...this.#lastResponses.values()].map(({ incarnation }) => incarnation)),
    );
  }

  /** A new run id in the same pod implies a restart, even if the API server has not reported it yet. */
  #restartsOf(pod: Pod, { incarnation }: Answer): number {
    const restarts = serviceContainer(pod)?.restartCount ?? 0;
    const before = this.#lastResponses.get(pod.metadata.uid ?? '')?.incarnation ?? '';
    const last = this.#sightings.get(before);
    return last === undefined || before === incarnation ? restarts : Math.max(restarts, last.restarts + 1);
  }

  #forgetAllBut(named: ReadonlySet<string>): void {
    for (const known of [this.#sightings, this.#missing])
      for (const incarnation of known.keys()) if (!named.has(incarnation)) known.delete(incarnation);
  }

  /** @param present the ids of the instances that are not dead */
  of(members: readonly Member[], pods: readonly Pod[], present: ReadonlySet<string>): TableLiveness {
    const latest = new Map([...this.#lastResponses].map(([uid, { incarnation }]) => [uid, incarnation]));
    const input = { members, pods, present, lives: this.#sightings, latest, now: performance.now() };
    return { members, byIncarnation: livenessOfMembers(input) };
  }

  /**
   * Returns the members that match no instance but may be alive. A member that has been missing for long counts as
   * gone.
   */
  missing({ members, byIncarnation }: TableLiveness, instances: readonly InstanceObservation[]): Member[] {
    const now = performance.now();
    return members.filter((member) => {
      const { incarnation } = member;
      const outcome = byIncarnation.get(incarnation);
      const isSeen = instances.some((instance) => isMember(instance, member));
      if (outcome !== 'missing') return outcome === 'there' && !isSeen;
      const since = this.#missing.getOrInsert(incarnation, now);
      return now - since < MISSING_MS;
    });
  }
}
