/** Persists the controller's state in a file in the state folder. */
import { OperationError } from '../../../base/errors.ts';
import type { ControllerState, ControllerStateStore } from '../../platform.ts';
import { readIfThere, writeJson } from '../../../base/files.ts';
import type { StateFolder } from './state-folder.ts';

/**
 * The version of the stored application model. Increase it when the model changes incompatibly. An active application
 * of another version is ignored, and only the file counts.
 */
const SHAPE = 3;

interface Stored extends Omit<ControllerState, 'active' | 'replicaSite'> {
  /** The stored name of `active`. */
  readonly inForce?: ControllerState['active'];
  /** The stored name of `replicaSite`. */
  readonly replica?: ControllerState['replicaSite'];
  readonly shape?: number;
}

export function fileStateStore(state: StateFolder): ControllerStateStore {
  return {
    async load() {
      const text = await readIfThere(state.settings);
      if (text === undefined) return { scale: {}, restarts: {} };
      try {
        // Only this program writes the file, and only at this state version, so it is not validated.
        const { shape, inForce, replica, ...rest } = JSON.parse(text) as Stored;
        const settings = replica === undefined ? rest : { ...rest, replicaSite: replica };
        return shape === SHAPE && inForce !== undefined ? { ...settings, active: inForce } : settings;
      } catch (error) {
        throw new OperationError(`${state.settings} can't be read; remove it and start again`, {
          cause: error,
        });
      }
    },
    save: ({ active, replicaSite, ...settings }) =>
      writeJson(state.settings, {
        ...settings,
        inForce: active,
        replica: replicaSite,
        shape: SHAPE,
      } satisfies Stored),
  };
}
