/** The flags of the verbs under `database`. */
import type { CommonOptions } from '../verb.ts';

export interface UrlOptions extends CommonOptions {
  readonly read?: boolean;
  /** A service, or `migrator`. */
  readonly login?: string;
}

export interface SwitchoverOptions extends CommonOptions {
  readonly to?: string;
}
