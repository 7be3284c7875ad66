/** A real multi-server database on this machine, with one agent per member and helpers for injecting faults. */
import { existsSync, readFileSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { isAlive, type ProcessIdentity } from '@holdfast/base/processes';
import { FileLeaseStore } from '../src/cluster/file-lease-store.ts';
import type { DatabaseLease } from '../src/cluster/lease.ts';
import type { MemberState } from '../src/cluster/member.ts';
import { connectionUrl } from '@holdfast/mariadb';
import { makeGroupCertificate } from '@holdfast/mariadb/accounts';
import type { SeveralServers } from '@holdfast/mariadb/options';
import { keepLog } from '@holdfast/testing/kept-logs';
import { asKnownTo, placeMember, type Differences, type Placed } from './placed.ts';
import { startVerb, until, type Verb } from '@holdfast/testing/command';
import { settingsWithPolicy } from '../src/accounts/account-limits.ts';
import { SETTINGS_FILE } from '../src/settings/settings-file.ts';
import { GROUP_CERTIFICATE } from '../src/accounts/database-accounts.ts';

const RESTART_AFTER = 500;
const SERVICE = 'holdfast-service-app';

export class ReplicatedDatabase {
  readonly folder: string;
  readonly members: readonly Placed[];
  readonly store: FileLeaseStore;
  readonly agents = new Map<string, Verb>();
  /** The topology of the agents that are started from now on. */
  topology: SeveralServers;
  readonly isMultiPrimary: boolean;
  /** All agent processes, including those that have exited, for their output. */
  readonly #said: Verb[] = [];

  readonly #differences: Differences;
  readonly #over = new AbortController();
  #restarting: Promise<void> | undefined;

  private constructor(folder: string, members: readonly Placed[], differences: Differences) {
    this.#differences = differences;
    this.topology = differences.isGalera ? 'galera' : 'replication';
    this.isMultiPrimary = differences.isMultiPrimary === true;
    this.folder = folder;
    this.members = members;
    this.store = new FileLeaseStore(join(folder, 'lease'));
  }

  static async create(count = 3, differences: Differences = {}): Promise<ReplicatedDatabase> {
    const folder = await mkdtemp(join(tmpdir(), 'holdfast-replicated-'));
    const members: Placed[] = [];
    for (let n = 1; n <= count; n += 1) members.push(await placeMember(n, folder, differences));
    const database = new ReplicatedDatabase(folder, members, differences);
    await database.#writeAccounts();
    if (differences.spreadsReads === true) await database.#writeSettings();
    await mkdir(join(folder, 'lease'));
    for (const { id } of members) await symlink('lease', database.#wayToLease(id));
    const { folderOf } = differences;
    if (folderOf !== undefined) for (const { id } of members) await symlink(folderOf(id), join(folder, id));
    return database;
  }

  /** Each member reaches the lease through its own path. */
  #wayToLease(id: string): string {
    return join(this.folder, `${id}-lease`);
  }

  /** Makes the lease unreachable or reachable for these members. */
  async reachLease(ids: readonly string[], isReached: boolean): Promise<void> {
    for (const id of ids) {
      const way = this.#wayToLease(id);
      await (isReached ? symlink('lease', `${way}.new`) : writeFile(`${way}.new`, ''));
      await rename(`${way}.new`, way);
    }
  }

  /** Disconnects a member's machine from the network and the lease, or reconnects it. */
  async plug(id: string, isPlugged: boolean): Promise<void> {
    const { machines } = this.#differences;
    if (machines === undefined) throw new Error('all members are on this machine');
    await Promise.all([machines.plug(this.#member(id).number, isPlugged), this.reachLease([id], isPlugged)]);
  }

  async #writeSettings(): Promise<void> {
    const settings = settingsWithPolicy({ services: [{ name: 'app', maxInstances: 1, spreadReads: true }] });
    await mkdir(join(this.folder, 'record'));
    await writeFile(join(this.folder, 'record', SETTINGS_FILE), JSON.stringify(settings));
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
   * @param alone starts it as a single server
   * @param accounts a different accounts folder than the other members have
   */
  start(id: string, { alone = false, accounts = join(this.folder, 'accounts') } = {}): void {
    const member = this.#member(id);
    const { env, envOf, variant, machines, spreadsReads } = this.#differences;
    const settings = {
      ...(spreadsReads === true && { HOLDFAST_DATABASE_RECORD: join(this.folder, 'record', 'record.json') }),
      ...env,
      ...envOf?.(id),
      HOLDFAST_DATABASE_NAME: 'app',
      HOLDFAST_DATABASE_MEMORY: String(32 * 1_048_576),
      HOLDFAST_ACCOUNTS_FOLDER: accounts,
      HOLDFAST_DATA: join(this.folder, id),
      HOLDFAST_FOLDER: join(this.folder, `${id}-run`),
      HOLDFAST_DATABASE_PORT: String(member.port),
      HOLDFAST_PROBE_PORT: String(member.agentPort),
      ...(machines === undefined ? { HOLDFAST_HOST: member.host } : {}),
      ...(alone ? {} : this.#membership(id)),
    };
    const agent = startVerb(['agent'], settings, { variant, enter: machines?.enter(member.number) });
    this.agents.set(id, agent);
    this.#said.push(agent);
  }

  #membership(id: string): Record<string, string> {
    return {
      HOLDFAST_MEMBER: id,
      HOLDFAST_TOPOLOGY: this.topology,
      HOLDFAST_WRITERS: this.isMultiPrimary ? 'all' : 'one',
      HOLDFAST_MEMBERS: JSON.stringify(this.members.map((other) => asKnownTo(this.#member(id), other))),
      HOLDFAST_LEASE_FOLDER: this.#wayToLease(id),
    };
  }

  #member(id: string): Placed {
    const found = this.members.find((member) => member.id === id);
    if (found === undefined) throw new Error(`no member ${id}`);
    return found;
  }

  lease(): Promise<DatabaseLease> {
    return this.store.read();
  }

  /** Requests a switchover, as `database switchover` does. */
  async want(wanted: string): Promise<void> {
    while (!(await this.store.change(await this.lease(), { wanted })).isDone);
  }

  /** Resolves when a primary accepts writes and has a standby. */
  async healthy(): Promise<DatabaseLease> {
    let lease = await this.lease();
    await until(
      () => `there is a primary with a standby; ${JSON.stringify(lease)}\n${this.logs()}`,
      async () => {
        lease = await this.lease();
        return lease.state === 'active' && lease.standby !== null;
      },
    );
    return lease;
  }

  /** Resolves when every server has joined and applies the primary's writes. */
  async complete(): Promise<void> {
    await this.healthy();
    await until(
      () => `all servers take part: ${this.logs()}`,
      async () => {
        const states = await Promise.all(this.members.map(({ id }) => this.stateOf(id)));
        if (this.isMultiPrimary && !states.every((state) => state?.galera?.isCoWriter === true)) return false;
        return states.every((state) => state?.role === 'primary' || state?.applies === true);
      },
    );
  }

  /** Resolves when a primary of a later epoch accepts writes. */
  async changed(epoch: number): Promise<DatabaseLease> {
    let lease = await this.lease();
    await until(
      () => `another primary than in epoch ${epoch}; ${JSON.stringify(lease)}\n${this.logs()}`,
      async () => {
        lease = await this.lease();
        return lease.epoch > epoch && lease.state === 'active';
      },
    );
    return lease;
  }

  /** Returns the pid of a member's server. */
  serverOf(id: string): number {
    return (JSON.parse(readFileSync(this.#member(id).identity, 'utf8')) as { pid: number }).pid;
  }

  /** Kills a member's server with SIGKILL, if it has one. */
  killServer(id: string): void {
    const identity = JSON.parse(readFileSync(this.#member(id).identity, 'utf8')) as ProcessIdentity;
    if (isAlive(identity)) process.kill(identity.pid, 'SIGKILL');
  }

  async stateOf(id: string): Promise<MemberState | undefined> {
    const { host, agentPort } = this.#member(id);
    const response = await fetch(`http://${host}:${agentPort}/member`).catch(() => undefined);
    return (await response?.json()) as MemberState | undefined;
  }

  url(id: string, user = SERVICE): string {
    const { port, host } = this.#member(id);
    return this.urlAt(port, user, host);
  }

  /** Returns a URL with the same accounts at another address, such as a proxy's. */
  urlAt(port: number, user = SERVICE, host = '127.0.0.1'): string {
    const login = { user, password: `password of ${user}` };
    return connectionUrl({ ...login, host, port, database: 'app' });
  }

  /** Restarts agents that exit from now on, as a kubelet does. */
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

  /** Returns the agents' logs. */
  logs(): string {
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
    await rm(this.folder, { recursive: true, force: true, maxRetries: 5 });
  }
}
