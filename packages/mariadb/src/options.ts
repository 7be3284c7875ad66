/** The options from which a server's accounts and their limits are derived. */
import type { DatabaseSettings } from './setting-notation.ts';

/** The account of a person or a tool. */
export interface DeclaredAccount {
  readonly name: string;
  readonly access: 'read' | 'write';
  /** How long one statement may run, in ms. */
  readonly timeLimit: number;
  /** The databases that it reaches. Unset means the main one. */
  readonly databases?: readonly string[];
}

/** A service that has an account. */
export interface ConnectingService {
  readonly name: string;
  readonly maxInstances: number;
  /** Whether it logs in as the migrator. */
  readonly changesSchema?: boolean | undefined;
  readonly spreadReads?: boolean | undefined;
}

/** The databases besides the main one, and who reaches which. */
export interface DatabaseAccess {
  readonly additional: readonly string[];
  /** The databases of each account, with the one that it connects to first. An account that is missing reaches none. */
  readonly byUser: Readonly<Record<string, readonly string[]>>;
}

export interface LimitOptions {
  /** Unset if there is only the main database, which every account then reaches. */
  readonly access?: DatabaseAccess | undefined;
  readonly services: readonly ConnectingService[];
  readonly accounts?: readonly DeclaredAccount[] | undefined;
  readonly settings?: DatabaseSettings | undefined;
}
