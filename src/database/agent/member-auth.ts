/** Authentication between members. Each member has its own account, and all share one certificate. */
import { OperationError } from '../../base/errors.ts';
import { replicaUser, type Account, type DatabaseAccounts } from '../accounts.ts';
import type { MemberAddress, Upstream } from '../cluster/member.ts';
import { groupCertificate } from './account-files.ts';
import type { CloneRequest } from './clone-request.ts';
import type { Peers } from './peers.ts';

export interface MemberAuthDependencies {
  readonly self: string;
  readonly members: Peers;
  /** Returns the accounts that the server currently has. */
  readonly accounts: () => DatabaseAccounts;
  readonly accountsFolder: string;
  /** Returns whether this member's server was started with the certificate. */
  readonly isEncrypted: () => boolean;
}

export interface CloneRequester {
  readonly secret: string;
  /** The request came over TLS, so the requester has presented the certificate. */
  readonly isEncrypted: boolean;
}

export class MemberAuth {
  readonly #deps: MemberAuthDependencies;

  constructor(deps: MemberAuthDependencies) {
    this.#deps = deps;
  }

  certificate(): Promise<string | undefined> {
    return groupCertificate(this.#deps.accountsFolder);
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
  async upstream({ id, host, port }: MemberAddress): Promise<Upstream> {
    const { self, members } = this.#deps;
    const { user, password } = this.replica(self);
    const isEncrypted = this.#deps.isEncrypted() && !(await members.lacksCertificate(id));
    return { user, password, host, port, isEncrypted };
  }

  /** Builds the request for a clone from a donor. */
  async cloneRequest(id: string): Promise<CloneRequest> {
    const { self, members } = this.#deps;
    const certificate = (await members.lacksCertificate(id)) ? undefined : await this.certificate();
    const { host, agentPort } = members.of(id);
    return { id, host, agentPort, secret: this.replica(self).password, certificate };
  }

  /**
   * Authorizes a clone request. The requester needs a member's password, and also the certificate if that member has
   * it.
   */
  async mayClone({ secret, isEncrypted }: CloneRequester): Promise<boolean> {
    const { members } = this.#deps;
    const proves = ({ password, also = [] }: Account): boolean => [password, ...also].includes(secret);
    const user = this.replicas.find(proves)?.user;
    const member = members.all.find(({ id }) => replicaUser(id) === user);
    if (member === undefined) return false;
    return isEncrypted || !this.#deps.isEncrypted() || members.lacksCertificate(member.id);
  }

  /** Adds the certificate requirement to the replication accounts. */
  async withCertificates(accounts: DatabaseAccounts): Promise<DatabaseAccounts> {
    const { members, isEncrypted } = this.#deps;
    if (accounts.members === undefined || !isEncrypted()) return accounts;
    const replicas = await Promise.all(
      accounts.members.replicas.map(async (account) => {
        const member = members.all.find(({ id }) => replicaUser(id) === account.user);
        return { ...account, hasCertificate: !(member && (await members.lacksCertificate(member.id))) };
      }),
    );
    return { ...accounts, members: { ...accounts.members, replicas } };
  }
}
