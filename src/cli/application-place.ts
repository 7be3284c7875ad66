/** Where an application lives on this machine, and the reasons why its controller can exit. */
import type { StateFolder } from '../platform/machine/state-folder.ts';

/** After `moved` and `removed` the processes keep running. A moved folder needs a new controller at its new path. */
export type Ending =
  | { readonly kind: 'ended' | 'removed' }
  | { readonly kind: 'moved'; readonly folder: string };

export interface ApplicationPlace {
  readonly file: string;
  readonly folder: string;
  readonly state: StateFolder;
  /** The environment that supplies the file's `from` values. */
  readonly shell: Readonly<Record<string, string | undefined>>;
}

/** The message of a controller that exits because its state folder was removed. */
export function removedText(folder: string): string {
  return `the state of the application in ${folder} was removed; what it had started runs on: see holdfast status`;
}
