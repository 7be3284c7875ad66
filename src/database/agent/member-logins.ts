/** How the members of a database prove to each other who they are: each by an account of its own, and by the certificate that they share. */
import { OperationError } from '../../base/errors.ts';
import { replicaUser, type Account, type DatabaseAccounts } from '../accounts.ts';
import type { MemberAddress, Upstream } from '../replication/member-parts.ts';
import { groupCertificate } from './account-files.ts';
import type { CopyRequest } from './copy-request.ts';
import type { KnownMembers } from './known-members.ts';

export interface LoginParts {
  readonly self: string;
  readonly members: KnownMembers;
  /** As the server has them now. */
  readonly accounts: () => DatabaseAccounts;
  readonly accountsFolder: string;
  /** This member's server was started with the certificate. */
  readonly isEncrypted: () => boolean;
}

export interface Asker {
  readonly secret: string;
  /** So it has shown the certificate. */
  readonly isEncrypted: boolean;
}

export class MemberLogins {
  readonly #parts: LoginParts;

  constructor(parts: LoginParts) {
    this.#parts = parts;
  }

  certificate(): Promise<string | undefined> {
    return groupCertificate(this.#parts.accountsFolder);
  }

  /** With which a member reads another one's writes. */
  replica(id: string): Account {
    const user = replicaUser(id);
    const found = this.#parts.accounts().members?.replicas.find((account) => account.user === user);
    if (found === undefined)
      throw new OperationError(`the accounts lack one named ${user}: add its password`);
    return found;
  }

  /** How this member reads those of another one now. */
  async upstream({ id, host, port }: MemberAddress): Promise<Upstream> {
    const { self, members } = this.#parts;
    const { user, password } = this.replica(self);
    const isEncrypted = this.#parts.isEncrypted() && !(await members.lacksCertificate(id));
    return { user, password, host, port, isEncrypted };
  }

  /** How this member asks another one for its data. */
  async copyRequest(id: string): Promise<CopyRequest> {
    const { self, members } = this.#parts;
    const certificate = (await members.lacksCertificate(id)) ? undefined : await this.certificate();
    const { host, agentPort } = members.of(id);
    return { id, host, agentPort, secret: this.replica(self).password, certificate };
  }

  /** Another member proves by its account that it is one, and by the certificate, if it has it. */
  async mayCopy({ secret, isEncrypted }: Asker): Promise<boolean> {
    const { members } = this.#parts;
    const proves = ({ password, also = [] }: Account): boolean => [password, ...also].includes(secret);
    const member = members.all.find(({ id }) => proves(this.replica(id)));
    if (member === undefined) return false;
    return isEncrypted || !this.#parts.isEncrypted() || members.lacksCertificate(member.id);
  }

  /** With what is asked of the other members when they log in. */
  async withCertificates(accounts: DatabaseAccounts): Promise<DatabaseAccounts> {
    const { members, isEncrypted } = this.#parts;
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
