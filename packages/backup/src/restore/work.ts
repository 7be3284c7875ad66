import type { Installation } from '../installation.ts';

/** What every long operation on an archive gets. */
export interface Work {
  readonly installation: Installation;
  /** Receives the current step. It may be called very often. */
  readonly progress: (text: string) => void;
  readonly warn: (text: string) => void;
  readonly signal: AbortSignal;
}
