/** A database of several servers, real ones: an agent each, on this machine, and whatever happens to them. */
import { existsSync, readFileSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { SeveralServers } from '../../src/app/several-servers.ts';
import type { MemberSettings } from '../../src/database/agent/agent-settings.ts';
import { connectionUrl } from '../../src/database/connection-url.ts';
import { GROUP_CERTIFICATE, makeGroupCertificate } from '../../src/database/galera/group-certificate.ts';
import { FileLeaseStore } from '../../src/database/replication/file-lease-store.ts';
import type { Lease } from '../../src/database/replication/lease.ts';
import type { MemberState } from '../../src/database/replication/member-parts.ts';
import { isAlive, type ProcessIdentity } from '../../src/platform/process-identity.ts';
import { keepLog } from '../support/kept-logs.ts';
import { freePort } from '../support/free-port.ts';
import { startVerb, until, type Verb } from './verb.ts';

/** How the agents differ from the usual. */
export interface Differences {
  readonly env?: Readonly<Record<string, string>>;
  /** The same, for one member. */
  readonly envOf?: (id: string) => Readonly<Record<string, string>>;
  /** A module that each loads first. */
  readonly variant?: string;
  /** At which port others reach a member's server, if not at its own. */
  readonly reachedAt?: (port: number) => Promise<number>;
  /** The same of its agent. */
  readonly agentReachedAt?: (port: number) => Promise<number>;
  /** They form a Galera cluster. */
  readonly isGalera?: true;
}

const RESTART_AFTER = 500;
const SERVICE = 'holdfast-service-app';

interface Placed {
  readonly id: string;
  readonly host: string;
  /** Of the server, and where others reach it. */
  readonly port: number;
  readonly reachedAt: number;
  readonly agentPort: number;
  readonly agentReachedAt: number;
  readonly identity: string;
  readonly group: MemberSettings['group'];
}

export class ReplicatedDatabase {
  readonly folder: string;
  readonly members: readonly Placed[];
  readonly store: FileLeaseStore;
  readonly agents = new Map<string, Verb>();
  /** Of the agents that are started from now on. */
  topology: SeveralServers;
  /** Also those that have ended, with what they said. */
  readonly #said: Verb[] = [];

  readonly #differences: Differences;
  readonly #over = new AbortController();
  #restarting: Promise<void> | undefined;

  private constructor(folder: string, members: readonly Placed[], differences: Differences) {
    this.#differences = differences;
    this.topology = differences.isGalera ? 'galera' : 'replication';
    this.folder = folder;
    this.members = members;
    this.store = new FileLeaseStore(join(folder, 'lease'));
  }

  static async create(count = 3, differences: Differences = {}): Promise<ReplicatedDatabase> {
    const folder = await mkdtemp(join(tmpdir(), 'holdfast-replicated-'));
    const members: Placed[] = [];
    for (let n = 1; n <= count; n += 1) {
      const id = `db-${n}`;
      const port = await freePort();
      const reachedAt = (await differences.reachedAt?.(port)) ?? port;
      const agentPort = await freePort();
      const agentReachedAt = (await differences.agentReachedAt?.(agentPort)) ?? agentPort;
      const place = { id, host: '127.0.0.1', port, reachedAt, agentPort, agentReachedAt };
      const identity = join(folder, `${id}.identity`);
      members.push({ ...place, identity, group: await groupPorts() });
    }
    const database = new ReplicatedDatabase(folder, members, differences);
    await database.#writeAccounts();
    await mkdir(join(folder, 'lease'));
    for (const { id } of members) await symlink('lease', database.#wayToLease(id));
    return database;
  }

  /** Each member reaches the lease by a way of its own. */
  #wayToLease(id: string): string {
    return join(this.folder, `${id}-lease`);
  }

  /** For these members the lease is out of reach until they are told the opposite. */
  async reachLease(ids: readonly string[], isReached: boolean): Promise<void> {
    for (const id of ids) {
      const way = this.#wayToLease(id);
      await (isReached ? symlink('lease', `${way}.new`) : writeFile(`${way}.new`, ''));
      await rename(`${way}.new`, way);
    }
  }

  async #writeAccounts(): Promise<void> {
    const accounts = join(this.folder, 'accounts');
    await mkdir(accounts);
    const users = [
      'holdfast',
      'holdfast-migrator',
      'holdfast-heartbeat',
      SERVICE,
      ...this.members.map(({ id }) => `holdfast-replica-${id}`),
    ];
    await writeFile(join(accounts, GROUP_CERTIFICATE), makeGroupCertificate(), { mode: 0o600 });
    for (const user of users) await writeFile(join(accounts, user), `password of ${user}`, { mode: 0o600 });
  }

  /**
   * @param alone as a server without others, which takes writes by itself
   * @param accounts another folder than the others have
   */
  start(id: string, { alone = false, accounts = join(this.folder, 'accounts') } = {}): void {
    const member = this.#member(id);
    const { env, envOf, variant } = this.#differences;
    const settings = {
      ...env,
      ...envOf?.(id),
      HOLDFAST_DATABASE_NAME: 'app',
      HOLDFAST_DATABASE_MEMORY: String(32 * 1_048_576),
      HOLDFAST_ACCOUNTS_FOLDER: accounts,
      HOLDFAST_DATA: join(this.folder, id),
      HOLDFAST_FOLDER: join(this.folder, `${id}-run`),
      HOLDFAST_DATABASE_PORT: String(member.port),
      HOLDFAST_PROBE_PORT: String(member.agentPort),
      HOLDFAST_HOST: '127.0.0.1',
      ...(alone ? {} : this.#membership(id)),
    };
    const agent = startVerb(['agent'], settings, variant);
    this.agents.set(id, agent);
    this.#said.push(agent);
  }

  #membership(id: string): Record<string, string> {
    return {
      HOLDFAST_MEMBER: id,
      HOLDFAST_TOPOLOGY: this.topology,
      HOLDFAST_MEMBERS: JSON.stringify(
        this.members.map(({ reachedAt: port, agentReachedAt: agentPort, ...member }) => ({
          ...member,
          port,
          agentPort,
        })),
      ),
      HOLDFAST_LEASE_FOLDER: this.#wayToLease(id),
    };
  }

  #member(id: string): Placed {
    const found = this.members.find((member) => member.id === id);
    if (found === undefined) throw new Error(`no member ${id}`);
    return found;
  }

  lease(): Promise<Lease> {
    return this.store.read();
  }

  /** Has another member become the primary, as a person does by `database switchover`. */
  async want(wanted: string): Promise<void> {
    while (!(await this.store.change(await this.lease(), { wanted })).isDone);
  }

  /** Resolves when a primary takes writes and a standby has them. */
  async healthy(): Promise<Lease> {
    let lease = await this.lease();
    await until(
      () => `there is a primary with a standby; ${JSON.stringify(lease)}\n${this.told()}`,
      async () => {
        lease = await this.lease();
        return lease.state === 'active' && lease.standby !== null;
      },
    );
    return lease;
  }

  /** Resolves when every server takes part, and applies what the primary writes. */
  async complete(): Promise<void> {
    await this.healthy();
    await until(
      () => `all servers take part: ${this.told()}`,
      async () => {
        const states = await Promise.all(this.members.map(({ id }) => this.stateOf(id)));
        return states.every((state) => state?.role === 'primary' || state?.applies === true);
      },
    );
  }

  /** Resolves when there is another primary than in `epoch`, which takes writes. */
  async changed(epoch: number): Promise<Lease> {
    let lease = await this.lease();
    await until(
      () => `another primary than in epoch ${epoch}; ${JSON.stringify(lease)}\n${this.told()}`,
      async () => {
        lease = await this.lease();
        return lease.epoch > epoch && lease.state === 'active';
      },
    );
    return lease;
  }

  /** The process of a member's server. */
  serverOf(id: string): number {
    return (JSON.parse(readFileSync(this.#member(id).identity, 'utf8')) as { pid: number }).pid;
  }

  /** Ends a member's server by SIGKILL, if it has one. */
  killServer(id: string): void {
    const identity = JSON.parse(readFileSync(this.#member(id).identity, 'utf8')) as ProcessIdentity;
    if (isAlive(identity)) process.kill(identity.pid, 'SIGKILL');
  }

  async stateOf(id: string): Promise<MemberState | undefined> {
    const { agentPort } = this.#member(id);
    const response = await fetch(`http://127.0.0.1:${agentPort}/member`).catch(() => undefined);
    return (await response?.json()) as MemberState | undefined;
  }

  url(id: string, user = SERVICE): string {
    return this.urlAt(this.#member(id).port, user);
  }

  /** The same accounts by another way, such as a proxy. */
  urlAt(port: number, user = SERVICE): string {
    const login = { user, password: `password of ${user}` };
    return connectionUrl({ ...login, host: '127.0.0.1', port, database: 'app' });
  }

  /** From now on agents that have ended are started again, as a kubelet does. */
  keepStarting(): void {
    this.#restarting = this.#restart(this.#over.signal);
  }

  async #restart(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      for (const [id, agent] of this.agents)
        if (
          !existsSync(`/proc/${agent.pid}`) ||
          readFileSync(`/proc/${agent.pid}/stat`, 'latin1').includes(') Z ')
        )
          this.start(id);
      await delay(RESTART_AFTER, undefined, { signal }).catch(() => undefined);
    }
  }

  /** What the agents have said. */
  told(): string {
    return [...this.agents]
      .map(([id, agent]) =>
        agent
          .output()
          .split('\n')
          .filter((line) => / agent: /.test(line))
          .map((line) => `${id} ${line}`)
          .join('\n'),
      )
      .join('\n');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#over.abort();
    await this.#restarting;
    this.#said.forEach((agent, n) => keepLog(`agent ${n + 1}`, agent.output()));
    for (const agent of this.agents.values()) agent.kill('SIGKILL');
    await Promise.all([...this.agents.values()].map((agent) => agent.ended));
    await rm(this.folder, { recursive: true, force: true });
  }
}

async function groupPorts(): Promise<MemberSettings['group']> {
  return { groupPort: await freePort(), transferPort: await freePort() };
}
