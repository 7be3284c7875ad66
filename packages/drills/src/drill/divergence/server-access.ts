import type { MemberStatus } from '@holdfast/engine/status';

/** What a platform provides below `AppClient`. */
export interface ServerAccess {
  /** The flags with which an undo command finds the same application. */
  readonly options: readonly string[];
  /** Runs statements as the administrator, on one connection to that server itself. */
  asAdministrator(server: MemberStatus, statements: readonly string[]): Promise<void>;
}
