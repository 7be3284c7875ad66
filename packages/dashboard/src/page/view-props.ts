import type { Action, Snapshot } from '../view.ts';

export interface ViewProps {
  readonly snapshot: Snapshot;
  /** Opens the preview of an action. It is undefined while actions are not possible. */
  readonly propose: ((action: Action) => void) | undefined;
}
