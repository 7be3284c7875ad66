/**
 * A user with the installed package and an application that has `build`, `migrations.run`, a volume, a secret and replication. They
 * follow docs/operations/disaster-recovery.md.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { build } from 'esbuild';
import { S3Server } from '@holdfast/backup/testing/s3-server';
import { inBucket } from '@holdfast/backup/testing/shop';
import { repository } from '../../../test/cluster/run-script.ts';
import { until } from '@holdfast/testing/until';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { PASSWORD, startDistribution, USER } from './distribution.ts';
import {
  installTestController,
  newUser,
  NODE,
  runProgram,
  succeeded,
  type NewUser,
  type Result,
} from './new-user.ts';

export const PRODUCTION = '--environment production';
export const MAIL_PASSWORD = 'mail-5eCret';
const NODE_PORT = 30_481;
const WITHIN = 300_000;

/** The `sh` block of each section of the page. */
export const PAGE: ReadonlyMap<string, string> = new Map(
  readFileSync(join(repository, 'docs/operations/disaster-recovery.md'), 'utf8')
    .split(/^## /m)
    .flatMap((text) =>
      [...text.matchAll(/^```sh\n([^]*?)^```$/gm)].map(
        ([, script = '']) => [text.split('\n')[0] ?? '', script] as const,
      ),
    ),
);

export interface WikiContent {
  readonly pages: readonly string[];
  readonly token: string;
  readonly mail: string;
}

function fileOf(s3: S3Server, registry: string): string {
  return `name: shop
services:
  web:
    build: { context: . }
    run: node server.cjs
    instances: { min: 1 }
    env: { TOKEN: { generate: 16 }, MAIL: { secret: mail, key: password } }
    volumes: { uploads: { path: /uploads } }
migrations: { run: node server.cjs migrate }
database: { topology: replication, memory: 32Mi }
backup: { ${inBucket(s3)}, secret: s3 }
router: { port: 0 }
environments:
  production: { context: ., namespace: shop, registry: 'http://${registry}/team', values: [production.yaml] }
`;
}

export class RecoveringUser {
  readonly user: NewUser;
  readonly s3: S3Server;
  readonly app: AppFolder;
  /** Where the application runs. */
  place: 'machine' | 'cluster' = 'cluster';
  #registry: AsyncDisposable | undefined;

  private constructor(user: NewUser, s3: S3Server, app: AppFolder) {
    this.user = user;
    this.s3 = s3;
    this.app = app;
  }

  static async start(resources: AsyncDisposableStack): Promise<RecoveringUser> {
    const user = await newUser(resources, 'shop', {});
    const s3 = resources.use(await S3Server.start(user.host.replace(/:.*/, '')));
    const entryPoints = [join(repository, 'packages/backup/test/wiki-server.ts')];
    const { outputFiles } = await build({ entryPoints, bundle: true, platform: 'node', write: false });
    const files = {
      'server.cjs': outputFiles[0]?.text ?? '',
      Dockerfile: `FROM ${NODE}\nCOPY server.cjs /\nUSER 10001\nCMD ["node", "/server.cjs"]\n`,
      '.dockerignore': '*\n!server.cjs\n',
      'production.yaml': `router: { port: null, service: NodePort, nodePort: ${NODE_PORT} }\n`,
    };
    const own = new RecoveringUser(
      user,
      s3,
      resources.use(await AppFolder.create(fileOf(s3, user.host), { files })),
    );
    resources.defer(async () => own.#registry?.[Symbol.asyncDispose]());
    await own.#replaceRegistry();
    await own.must(
      `buildah login --tls-verify=false --username=${USER} --password-stdin ${user.host}`,
      PASSWORD,
    );
    return own;
  }

  async #replaceRegistry(): Promise<void> {
    await this.#registry?.[Symbol.asyncDispose]();
    await rm(join(this.user.folder, 'registry'), { recursive: true, force: true });
    this.#registry = await startDistribution(this.user.host, this.user.folder);
  }

  installController(): Promise<void> {
    return installTestController(this.user);
  }

  async loseClusterAndRegistry(): Promise<void> {
    await this.user.cluster.replace(1);
    await this.#replaceRegistry();
  }

  /** Runs commands in the application's folder. On a machine they lose their `--environment`, as the page says. */
  run(script: string, input = ''): Promise<Result> {
    const own = this.place === 'machine' ? script.replaceAll(` ${PRODUCTION}`, '') : script;
    const env = { ...this.user.env, AWS_EC2_METADATA_DISABLED: 'true' };
    return runProgram(['bash', '-ec', own], { cwd: this.app.path, env, input });
  }

  async must(script: string, input?: string): Promise<string> {
    return succeeded(await this.run(script, input)).output;
  }

  /** Returns a section's commands, with the credentials filled in. The registry is private. */
  commandsOf(section: string): string {
    const script = PAGE.get(section);
    assert.ok(script !== undefined, `the page has no commands for "${section}"`);
    return script
      .replace(/--from \S+ .*--environment production/, '$& --copy-login')
      .replaceAll(/(AWS_\w+)=\.\.\./g, (_, name: keyof S3Server['env']) => `${name}=${this.s3.env[name]}`);
  }

  follow(section: string): Promise<string> {
    return this.must(this.commandsOf(section));
  }

  kubectl(...args: string[]): Promise<string> {
    return this.user.cluster.kubectl(['--namespace=shop', ...args]);
  }

  async setSecrets(): Promise<void> {
    await this.must(`holdfast secret set mail password ${PRODUCTION}`, MAIL_PASSWORD);
    await this.setCredentials();
  }

  async setCredentials(): Promise<void> {
    for (const key of ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'] as const)
      await this.must(`holdfast secret set s3 ${key} ${PRODUCTION}`, this.s3.env[key]);
  }

  untilBackedUp(): Promise<void> {
    return until('the present can be restored', WITHIN, async () => {
      return (await this.run(`holdfast backup status ${PRODUCTION}`)).code === 0;
    });
  }

  async #url(): Promise<string> {
    return this.place === 'machine'
      ? `http://127.0.0.1:${await this.app.routerPort()}`
      : `http://${this.user.host.replace(/:.*/, '1')}:${NODE_PORT}`;
  }

  /** Writes pages, and returns once the status says that the archive has them. Nothing prompts it. */
  async write(...names: string[]): Promise<void> {
    await this.content();
    for (const name of names)
      assert.equal((await fetch(`${await this.#url()}/${name}`, { method: 'POST' })).status, 200);
    const written = Date.now();
    await until('the files are archived', WITHIN, async () => {
      const { output } = await this.run(`holdfast backup status --json ${PRODUCTION}`);
      const [files = 0, rows = 0] = ['lastSnapshot', 'until'].map((field) =>
        Number(new RegExp(`"${field}": ?(\\d+)`).exec(output)?.[1]),
      );
      return Math.min(files, rows) > written;
    });
  }

  /** A NodePort may follow its router's readiness a moment later. */
  async content(): Promise<WikiContent> {
    let response: Response | undefined;
    await until('the application responds', WITHIN, async () => {
      response = await fetch(`${await this.#url()}/pages`).catch(() => undefined);
      return response?.status === 200;
    });
    return (await response?.json()) as WikiContent;
  }
}

export function pagesOf(...names: string[]): string[] {
  return names.map((name) => `the file of ${name}`);
}
