/** Persists the controller's state in a file in the state folder. */
import { defined, OperationError } from '@holdfast/base';
import { readIfThere, writeJson } from '@holdfast/base/files';
import type { ControllerState, ControllerStateStore } from '@holdfast/engine/platform';
import type { App, Service } from '@holdfast/spec';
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
  /** Up to 0.4.0: the active version's contract. */
  readonly contract?: string;
}

export function fileStateStore(state: StateFolder): ControllerStateStore {
  return {
    async load() {
      const text = await readIfThere(state.settings);
      if (text === undefined) return { scale: {}, restarts: {} };
      try {
        // Only this program writes the file, and only at this state version, so it is not validated.
        const { shape, inForce, accepted, contract, replica, ...rest } = JSON.parse(text) as Stored;
        const settings = { ...rest, ...defined({ replicaSite: replica }) };
        if (shape !== SHAPE || inForce === undefined) return settings;
        const state = { ...settings, active: inForce, ...defined({ accepted }) };
        return state.code === undefined ? withLastGood(state, contract) : state;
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

/** Up to 0.4.0 there was no last known good version. It is the active one, with the old service that each canary had stored. */
function withLastGood(
  state: ControllerState & { active: App },
  contract: string | undefined,
): ControllerState {
  const kept = Object.values(state.canaries ?? {}).filter(
    ({ phase }) => phase !== 'promoted' && phase !== 'withdrawn',
  );
  const old = kept.flatMap((one) => (one as { stable?: Service }).stable ?? []);
  const services = state.active.services.map(
    (service) => old.find(({ name }) => name === service.name) ?? service,
  );
  const code = { ...defined({ contract }), restarts: state.restarts };
  // A canary of new code in the same file differs from its old version only by a restart.
  const accepted = old.length === 0 ? code : { ...code, restarts: {} };
  return { ...state, accepted: { ...state.active, services }, code: { active: code, accepted } };
}
