/** Where an application runs on this machine, and how it can end there. */
import type { StateFolder } from '../platform/machine/state-folder.ts';

/** With `moved` and `removed` what runs, runs on: in the folder's new place there has to be a controller for it. */
export type Ending =
  | { readonly kind: 'ended' | 'removed' }
  | { readonly kind: 'moved'; readonly folder: string };

export interface ApplicationPlace {
  readonly file: string;
  readonly folder: string;
  readonly state: StateFolder;
  /** The environment that `from` values are taken from. */
  readonly shell: Readonly<Record<string, string | undefined>>;
}

/** For whoever was its controller. */
export function removedText(folder: string): string {
  return `the state of the application in ${folder} was removed; what it had started runs on: see holdfast status`;
}
