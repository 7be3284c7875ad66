/** Authentication between members. Each member has its own account, and all share one certificate. */
import { OperationError } from '@holdfast/base';
import type { Account } from '@holdfast/mariadb/accounts';
import type { MemberAddress, Upstream } from '../cluster/member.ts';
import { memberCertificate } from '../accounts/account-files.ts';
import type { CloneRequest } from './clone-request.ts';
import type { Peers } from './peers.ts';
import { replicaUser, type DatabaseAccounts } from '../accounts/database-accounts.ts';

export interface MemberAuthDependencies {
  readonly self: string;
  readonly members: Peers;
  /** Returns the accounts that the server currently has. */
  readonly accounts: () => DatabaseAccounts;
  readonly accountsFolder: string;
}

export class MemberAuth {
  readonly #deps: MemberAuthDependencies;

  constructor(deps: MemberAuthDependencies) {
    this.#deps = deps;
  }

  certificate(): Promise<string> {
    return memberCertificate(this.#deps.accountsFolder);
  }

  /** The server's replication accounts. That of a new member may arrive later than the member itself. */
  get replicas(): readonly Account[] {
    return this.#deps.accounts().members?.replicas ?? [];
  }

  /** Returns the replication account of a member. */
  replica(id: string): Account {
    const user = replicaUser(id);
    const found = this.replicas.find((account) => account.user === user);
    if (found === undefined) throw new OperationError(`the account ${user} is missing: add its password`);
    return found;
  }

  /** Returns the connection settings for replicating from another member. */
  upstream({ host, port }: MemberAddress): Upstream {
    const { user, password } = this.replica(this.#deps.self);
    return { user, password, host, port };
  }

  /** Builds the request for a clone from a donor. */
  async cloneRequest(id: string): Promise<CloneRequest> {
    const { self, members } = this.#deps;
    const certificate = await this.certificate();
    const { host, agentPort } = members.of(id);
    return { id, host, agentPort, secret: this.replica(self).password, certificate };
  }

  /** Returns whether the secret of a clone request is a member's password. */
  mayClone(secret: string): boolean {
    const proves = ({ password, also = [] }: Account): boolean => [password, ...also].includes(secret);
    const user = this.replicas.find(proves)?.user;
    return this.#deps.members.all.some(({ id }) => replicaUser(id) === user);
  }
}
