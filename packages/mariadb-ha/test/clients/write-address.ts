/** Runs proxies in front of a test's servers, as applications on several machines have them. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { writeProxyFiles } from '../../src/cluster/proxy-files.ts';
import { freePort } from '@holdfast/testing/free-port';
import { haproxyBinary, HOST } from '@holdfast/router/testing/haproxy';
import { keepLog } from '@holdfast/testing/kept-logs';
import { SlowNetwork } from '../slow-network.ts';
import type { ReplicatedDatabase } from '../replicated.ts';

export class WriteAddress implements AsyncDisposable {
  /** The URL of an account that may read and write all tables. */
  readonly url: string;
  /** The migrator's URL, which always leads to the primary. */
  readonly migratorUrl: string;
  readonly #end: () => Promise<void>;

  private constructor(url: string, migratorUrl: string, end: () => Promise<void>) {
    this.url = url;
    this.migratorUrl = migratorUrl;
    this.#end = end;
  }

  /** @param about `from` is the proxy's source address, and `interval` that of its health checks, whether a server is up or down */
  static async open(
    database: ReplicatedDatabase,
    {
      from,
      interval,
      ...timeout
    }: { readonly from: string; readonly interval?: string; readonly failoverTimeout?: number },
  ): Promise<WriteAddress> {
    const { folder, members, isMultiPrimary } = database;
    const ports = { writePort: await freePort(), readPort: await freePort(), primaryPort: await freePort() };
    const network = new SlowNetwork({ latency: 0, from });
    const seen = members.map(async (member) => ({
      ...member,
      agentPort: member.host === HOST ? await network.reach(member.agentPort) : member.agentPort,
    }));
    const file = join(folder, `proxy-${from}.cfg`);
    await writeProxyFiles(file, {
      host: HOST,
      ...ports,
      ...timeout,
      isMultiPrimary,
      members: await Promise.all(seen),
    });
    const config = await readFile(file, 'utf8');
    await writeFile(
      file,
      interval === undefined ? config : config.replaceAll(/ (inter|downinter) \d+ms/g, ` $1 ${interval}`),
    );
    const haproxy = spawn(await haproxyBinary(), ['-db', '-f', file], {
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    const said = text(haproxy.stderr);
    await once(haproxy, 'spawn');
    return new WriteAddress(
      database.urlAt(ports.writePort),
      database.urlAt(ports.primaryPort, 'holdfast-migrator'),
      async () => {
        haproxy.kill('SIGKILL');
        keepLog(`the proxy at ${from}`, await said);
        network[Symbol.dispose]();
      },
    );
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#end();
  }
}
