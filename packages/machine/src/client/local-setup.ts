/** Where an application lives on this machine, and the reasons why its controller can exit. */
import type { App } from '@holdfast/spec';
import type { StateFolder } from '../platform/state/state-folder.ts';

/** After `moved` and `removed` the processes keep running. A moved folder needs a new controller at its new path. */
export type ControllerExit =
  | { readonly kind: 'ended' | 'removed' }
  | { readonly kind: 'moved'; readonly folder: string };

export interface LocalSetup {
  readonly file: string;
  readonly folder: string;
  readonly state: StateFolder;
  /** The environment that supplies the file's `from` values. */
  readonly shell: Readonly<Record<string, string | undefined>>;
}

/** A setup together with the parsed file. */
export interface LocalVersion extends LocalSetup {
  readonly app: App;
}

/** `controller` exits with this code when another controller already runs the application. */
export const EXIT_TAKEN = 3;
