/** The dependencies of a Galera member, shared by its roles. */
import type { MemberDependencies } from '../cluster/member-dependencies.ts';
import type { GaleraServer } from './galera-server.ts';

export interface GaleraDependencies extends MemberDependencies {
  /** The file says `writers: all`, and the server is configured for it. */
  readonly isMultiPrimary: boolean;
  readonly server: GaleraServer;
}
