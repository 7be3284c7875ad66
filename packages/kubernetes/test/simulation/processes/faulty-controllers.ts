/** Controllers that are each broken in one way. A function's change lasts as long as its thread. */
import { KeyedQueue } from '@holdfast/kube/controllers';
import { LeaderTerm, ObjectStore } from '@holdfast/kube/testing';

export interface Faulty {
  readonly makeFaulty: () => void;
  /** Matches the failure that the checks must report. */
  readonly shows: RegExp;
  /** A seed from which the fault shows quickly. */
  readonly seed: number;
}

const nothing = (): void => undefined;

export const FAULTY: Readonly<Record<string, Faulty>> = {
  'a leader that goes on when its term has ended': {
    makeFaulty: () => Object.assign(LeaderTerm.prototype, { lose: nothing }),
    shows: /a step without the lease/,
    seed: 1,
  },
  'a cache that keeps what was deleted': {
    makeFaulty: () => Object.assign(ObjectStore.prototype, { delete: nothing }),
    shows: /left undone/,
    seed: 1,
  },
  'a queue that forgets to look again': {
    makeFaulty: () => Object.assign(KeyedQueue.prototype, { addAfter: nothing }),
    shows: /left undone/,
    seed: 1,
  },
};
