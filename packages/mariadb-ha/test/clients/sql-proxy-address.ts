/** Runs an SQL proxy in the test's process, in front of a test's servers. */
import { HOST } from '@holdfast/router/testing/haproxy';
import { passwordHashes, Routes, SqlProxy } from '@holdfast/sql-proxy';
import { remoteUpdates } from '@holdfast/sql-proxy/agent';
import { keepLog } from '@holdfast/testing/kept-logs';
import type { ReplicatedDatabase } from '../replicated.ts';

const PRIMARY_WAIT = 30_000;

export class SqlProxyAddress implements Disposable {
  readonly #proxy: SqlProxy;
  readonly #logged: string[] = [];
  /** The URL of an account that may read and write all tables. */
  url = '';
  /** The same account's URL for reads. */
  readUrl = '';
  /** How many reads it has spread to replicas. */
  spread = 0;

  private constructor({ members }: ReplicatedDatabase, spreadsReads: boolean, primaryWait: number) {
    const shared = { clock: () => performance.now(), log: (line: string) => void this.#logged.push(line) };
    const routes = new Routes({
      sourceAt: (agent) => remoteUpdates(agent, () => 'password of holdfast-migrator'),
      ...shared,
    });
    this.#proxy = new SqlProxy({
      routes,
      passwords: (user) => [passwordHashes(`password of ${user}`)],
      isEncrypted: false,
      primaryWait: () => primaryWait,
      spreadsReads: () => spreadsReads,
      ...shared,
    });
    this.#proxy.record = ({ place }) => {
      if (place === 'replica') this.spread += 1;
    };
    routes.seed(members.map(({ host, agentPort }) => ({ host, port: agentPort })));
  }

  static async open(
    database: ReplicatedDatabase,
    { spreadsReads = false, primaryWait = PRIMARY_WAIT } = {},
  ): Promise<SqlProxyAddress> {
    const address = new SqlProxyAddress(database, spreadsReads, primaryWait);
    address.url = database.urlAt(await address.#proxy.listen('writes', HOST, 0));
    address.readUrl = database.urlAt(await address.#proxy.listen('reads', HOST, 0));
    return address;
  }

  [Symbol.dispose](): void {
    this.#proxy.close();
    keepLog('the SQL proxy', this.#logged.join('\n'));
  }
}
