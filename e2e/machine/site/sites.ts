/** An application with rows, files, secrets and a ledger at several sites, and a client that remembers what was acknowledged. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { build } from 'esbuild';
import { stringify } from 'yaml';
import { sequenceOf, SEQUENCES_PER_RESTORE } from '@holdfast/mariadb-ha/backup';
import { idsIn, must, order, ORDERS, start } from '@holdfast/backup/testing/shop';
import { until } from '@holdfast/testing/until';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { freePort } from '@holdfast/testing/free-port';
import { gzipSync } from 'node:zlib';
import { write } from '@holdfast/machine/testing/database-sql';

export const WITHIN = 300_000;
export const FOLLOW = ['site', 'follow', '--key', 'key.txt'];

interface SiteOptions {
  readonly backup: object;
  readonly topology?: string;
  readonly host?: string;
  readonly isCluster?: boolean;
  readonly env?: Readonly<Record<string, string>>;
}

export async function createSite({
  backup,
  topology = 'single',
  host = '127.0.0.1',
  isCluster,
  env = {},
}: SiteOptions): Promise<AppFolder> {
  const entryPoints = [join(import.meta.dirname, 'order-server.ts')];
  const { outputFiles } = await build({
    entryPoints,
    bundle: true,
    minify: true,
    platform: 'node',
    write: false,
  });
  // The database driver would not fit into a config file otherwise.
  const packed = gzipSync(outputFiles[0]?.text ?? '').toString('base64');
  const code = `eval(require('node:zlib').gunzipSync(Buffer.from('${packed}', 'base64')).toString())`;
  const port = await freePort();
  const web = {
    ...(isCluster
      ? {
          image: 'localhost/notes:1',
          command: 'node /srv/server.cjs',
          files: { '/srv/server.cjs': { file: 'server.cjs' } },
        }
      : { run: `'${process.execPath}' server.cjs` }),
    instances: { min: 1, ...(isCluster && { max: 2, cpu: '70%' }) },
    ...(isCluster && { resources: { cpu: '200m' } }),
    stop: '2s',
    env: { TOKEN: { generate: 16 }, MAIL: { secret: 'mail', key: 'password' } },
    volumes: { files: { path: '/files' } },
  };
  const file = {
    name: 'shop',
    services: { web },
    database: { topology, memory: '32Mi' },
    migrations: {},
    ledger: { store: 'database' },
    backup: { site: { url: `http://${host}:${port}` }, ...backup },
    router: isCluster ? {} : { host, port },
  };
  return AppFolder.create(stringify(file), {
    env,
    files: { ...ORDERS, 'server.cjs': code },
  });
}

/** Starts the first site, and gives the other one its key. */
export async function startPrimary(primary: AppFolder, other: AppFolder): Promise<string> {
  await primary.write('.holdfast/secrets/mail/password', 'first');
  await start(primary);
  for (const site of [primary, other]) await site.write('key.txt', await must(primary, 'backup', 'key'));
  return `${(await primary.status()).url}/`;
}

export function untilSite(site: AppFolder, state: string): Promise<void> {
  return until(
    `the site is ${state}`,
    WITHIN,
    async () => (await site.status()).backup?.site?.state === state,
  );
}

interface Content extends Record<'rows' | 'files' | 'entries', number[]> {
  readonly origin: string;
  readonly secrets: string[];
}

export class Orders implements AsyncDisposable {
  readonly acknowledged: number[] = [];
  /** The longest time without an acknowledgement since the last `check`, in ms. */
  #pause = 0;
  readonly #url: string;
  readonly #done: Promise<void>;
  #isOver = false;

  constructor(url: string) {
    this.#url = url;
    this.#done = this.#run();
  }

  async #run(): Promise<void> {
    for (let id = 1, last = performance.now(); !this.#isOver; id += 1) {
      const response = await fetch(`${this.#url}order/${id}`, {
        method: 'POST',
        signal: AbortSignal.timeout(3_000),
      }).catch(() => undefined);
      await response?.body?.cancel();
      if (response?.ok === true) {
        this.acknowledged.push(id);
        this.#pause = Math.max(this.#pause, performance.now() - last);
        last = performance.now();
      }
      await delay(200);
    }
  }

  /** Waits for further orders, and asserts that the application has every acknowledged one. */
  async check(): Promise<Content & { pause: number }> {
    const count = this.acknowledged.length + 3;
    await until('orders are acknowledged', WITHIN, async () => this.acknowledged.length >= count);
    const expected = [...this.acknowledged];
    const content = await contentAt(this.#url);
    for (const kind of ['rows', 'files', 'entries'] as const)
      assert.deepEqual(
        expected.filter((id) => !content[kind].includes(id)),
        [],
        `lost ${kind}`,
      );
    const pause = Math.round(this.#pause);
    this.#pause = 0;
    return { ...content, pause };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true;
    await this.#done;
  }
}

export async function contentAt(url: string): Promise<Content> {
  const response = await fetch(`${url}content`);
  const text = await response.text();
  assert.equal(response.status, 200, text);
  return JSON.parse(text) as Content;
}

let markers = 0;

/** Waits until the replica has a row that the primary site writes now. */
export async function caughtUp(primary: AppFolder, replica: AppFolder): Promise<void> {
  const id = (markers -= 1);
  await order(primary, id);
  await until(`the replica has ${id}`, WITHIN, async () =>
    (await idsIn(replica)).split(',').includes(String(id)),
  ).catch(async (error: unknown) =>
    assert.fail(`${String(error)}\n${await must(replica, 'logs', 'backup')}`),
  );
}

/** Each start from a base backup begins a new range of sequence numbers. */
export async function rangeOf(site: AppFolder): Promise<number> {
  return Math.floor(sequenceOf(await write(site, 'SELECT @@gtid_binlog_pos')) / SEQUENCES_PER_RESTORE);
}
