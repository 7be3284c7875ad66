/** Controllers that are broken in one way each. Each function breaks them for as long as its thread runs. */
import { KeyedQueue } from '../../../src/kube/keyed-queue.ts';
import { ObjectStore } from '../../../src/kube/object-store.ts';
import { Term } from '../../../src/kube/term.ts';

export interface Faulty {
  readonly makeFaulty: () => void;
  /** How the checks say it. */
  readonly shows: RegExp;
  /** A story from which on it soon shows. */
  readonly seed: number;
}

const nothing = (): void => undefined;

export const FAULTY: Readonly<Record<string, Faulty>> = {
  'a leader that goes on when its term has ended': {
    makeFaulty: () => Object.assign(Term.prototype, { lose: nothing }),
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
