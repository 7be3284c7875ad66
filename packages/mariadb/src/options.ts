/** The options from which a server's accounts and their limits are derived. */
import type { DatabaseSettings } from './setting-notation.ts';

/** The account of a person or a tool. */
export interface DeclaredAccount {
  readonly name: string;
  readonly access: 'read' | 'write';
  /** How long one statement may run, in ms. */
  readonly timeLimit: number;
}

/** A service that has an account. */
export interface ConnectingService {
  readonly name: string;
  readonly maxInstances: number;
  /** Whether it logs in as the migrator. */
  readonly changesSchema?: boolean | undefined;
}

export interface LimitOptions {
  readonly services: readonly ConnectingService[];
  readonly accounts?: readonly DeclaredAccount[] | undefined;
  readonly settings?: DatabaseSettings | undefined;
}
