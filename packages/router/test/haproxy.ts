/**
 * A real HAProxy for a test, run from its own folder as a platform would run it, with small in-process HTTP servers as
 * its instances. `close` stops everything.
 */
import { spawn, spawnSync } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { access, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import type { Duplex } from 'node:stream';
import { RuntimeSocket } from '@holdfast/base/haproxy';
import { haproxyArguments, haproxyConfig } from '../src/router/config/haproxy-config.ts';
import { HaproxyRouter } from '../src/router/runtime/haproxy-router.ts';
import type { OwnerTable } from '../src/owner-table.ts';
import { routeMap } from '../src/router/config/route-map.ts';
import { changesFile, mapFile, ownerMap } from '../src/router/config/router-maps.ts';
import type { RouterSpec } from '../src/router/config/router-spec.ts';
import { RouterFiles } from '../src/router/router-files.ts';
import { keepLog } from '@holdfast/testing/kept-logs';
import { Looks } from '@holdfast/testing/looks';
import { freePort } from '@holdfast/testing/free-port';
import { TrafficMeter } from '../src/router/runtime/traffic-meter.ts';

export const HOST = '127.0.0.1';
/** Long enough for a machine that does twenty other things. */
const CONDITION_TIMEOUT_MS = 120_000;
/**
 * As in the product, the signal is repeated only after a pause, because overlapping reloads lose the sticky sessions.
 */
const SIGNAL_AGAIN_MS = 3_000;

/** HAProxy's program; ordinary users often lack `/usr/sbin` in their PATH. */
export async function haproxyBinary(): Promise<string> {
  const folders = [...(process.env['PATH'] ?? '').split(delimiter), '/usr/sbin', '/usr/local/sbin'];
  for (const folder of folders) {
    const binary = join(folder, 'haproxy');
    const found = await access(binary).then(
      () => true,
      () => false,
    );
    if (found) return binary;
  }
  throw new Error('HAProxy is missing: apt-get install haproxy');
}

/** Newer versions reject some invalid requests earlier, or with another status. */
export async function isHaproxyAtLeast(version: string): Promise<boolean> {
  return spawnSync(await haproxyBinary(), ['-cc', `version_atleast(${version})`]).status === 0;
}

/** Waits until the condition holds. @throws with `what` when it does not in time. */
export async function eventually(what: string, isSo: () => Promise<boolean> | boolean): Promise<void> {
  const giveUp = AbortSignal.timeout(CONDITION_TIMEOUT_MS);
  const looks = new Looks();
  while (!(await isSo())) {
    if (giveUp.aborted) throw new Error(`not so in ${CONDITION_TIMEOUT_MS} ms: ${what}`);
    await looks.next();
  }
}

/** An instance that responds with its own name, and counts each user's requests as a session would. */
export class TestInstance {
  readonly name: string;
  readonly users = new Map<string, number>();
  port = 0;
  readonly #upgraded = new Set<Duplex>();
  #ready = true;
  #answer: (request: IncomingMessage, response: ServerResponse) => void;
  readonly #server = createServer((request, response) => {
    if (request.url === '/ready') response.writeHead(this.#ready ? 200 : 503).end();
    else this.#answer(request, response);
  });

  constructor(name: string) {
    this.name = name;
    // Longer than any test: a test is about the router, not about the server closing idle connections.
    this.#server.keepAliveTimeout = 120_000;
    this.#answer = (request, response) => {
      const user = String(request.headers['x-user'] ?? '');
      this.users.set(user, (this.users.get(user) ?? 0) + 1);
      request.resume().once('end', () => response.setHeader('x-instance', this.name).end(this.name));
    };
  }

  set ready(isReady: boolean) {
    this.#ready = isReady;
  }

  set answer(answer: (request: IncomingMessage, response: ServerResponse) => void) {
    this.#answer = answer;
  }

  /** Handles an upgraded connection, which is closed together with the instance. */
  set upgrade(upgrade: (socket: Duplex, request: IncomingMessage) => void) {
    this.#server.removeAllListeners('upgrade').on('upgrade', (request: IncomingMessage, socket: Duplex) => {
      this.#upgraded.add(socket);
      socket.once('close', () => this.#upgraded.delete(socket));
      upgrade(socket, request);
    });
  }

  async start(port = 0): Promise<this> {
    this.#server.listen(port, HOST);
    await once(this.#server, 'listening');
    this.port = (this.#server.address() as AddressInfo).port;
    return this;
  }

  /** Simulates a crash: connections are reset and the port refuses new ones. */
  async crash(): Promise<void> {
    if (!this.#server.listening) return;
    const closed = new Promise((resolve) => this.#server.close(resolve));
    this.#server.closeAllConnections();
    for (const socket of this.#upgraded) socket.destroy();
    await closed;
  }
}

export type Layout = Pick<
  RouterSpec,
  | 'routes'
  | 'backends'
  | 'tls'
  | 'trustedProxies'
  | 'trustedHeaders'
  | 'ingressPort'
  | 'redirects'
  | 'rateLimits'
  | 'ownNames'
  | 'accessLog'
  | 'maxHeaderSize'
  | 'retryReads'
  | 'replica'
  | 'fleet'
  | 'closed'
>;
/** What a test changes in the configuration. */
export type ConfigChange = (config: string) => string;

export class TestRouter {
  readonly folder: string;
  readonly port: number;
  readonly runtime: RuntimeSocket;
  readonly router: HaproxyRouter;
  readonly meter: TrafficMeter;
  readonly #binary: string;
  #process: ChildProcess | undefined;
  #log = '';
  /** Applied to every configuration that is written from now on. */
  change: ConfigChange = (config) => config;

  private constructor(folder: string, port: number, binary: string) {
    this.folder = folder;
    this.port = port;
    this.#binary = binary;
    this.runtime = new RuntimeSocket(join(folder, 'runtime.sock'));
    this.meter = new TrafficMeter(join(folder, 'runtime.sock'));
    this.router = new HaproxyRouter(this.runtime);
  }

  static async create(): Promise<TestRouter> {
    const folder = await mkdtemp(join(tmpdir(), `holdfast "it's" `));
    return new TestRouter(folder, await freePort(), await haproxyBinary());
  }

  get configFile(): string {
    return join(this.folder, 'haproxy.cfg');
  }

  get log(): string {
    return this.#log;
  }

  /** The master, which is told to reload. */
  get pid(): number {
    const pid = this.#process?.pid;
    if (pid === undefined) throw new Error('HAProxy does not run');
    return pid;
  }

  async writeFiles(layout: Layout, generation: string, tables: readonly OwnerTable[]): Promise<void> {
    const map = routeMap(layout);
    if (map !== undefined) await writeFile(join(this.folder, map.file), map.text);
    const config = haproxyConfig({
      ...layout,
      generation,
      host: HOST,
      port: this.port,
      sockets: {
        runtime: join(this.folder, 'runtime.sock'),
        peer: join(this.folder, 'peer.sock'),
        next: join(this.folder, 'next.sock'),
      },
    });
    for (const table of tables) {
      await writeFile(join(this.folder, mapFile(table.service)), ownerMap(table));
      await writeFile(join(this.folder, changesFile(table.service)), '');
      await new RouterFiles(this.folder).writeFreed(table.service, []);
    }
    await new RouterFiles(this.folder).writeScripts();
    await new RouterFiles(this.folder).writeVersions({});
    await writeFile(this.configFile, this.change(config));
  }

  /** Starts HAProxy from the existing files, and waits until this generation is active. */
  async start(generation: string): Promise<void> {
    const child = spawn(this.#binary, haproxyArguments(this.configFile), {
      cwd: this.folder,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    for (const output of [child.stdout, child.stderr])
      output.setEncoding('utf8').on('data', (text: string) => (this.#log += text));
    this.#process = child;
    this.#log = '';
    await eventually(`HAProxy runs ${generation}`, async () => {
      if (child.exitCode !== null) throw new Error(`HAProxy ended: ${this.#log}`);
      return this.isActive(generation);
    });
  }

  /** Whether a worker answers with this generation. */
  async isActive(generation: string): Promise<boolean> {
    const observed = await this.router.observe().catch(() => undefined);
    return observed?.generation === generation;
  }

  /** A master that is still busy with its last start or reload loses the signal: it is sent again. */
  async reload(generation: string): Promise<void> {
    let signalled = Number.NEGATIVE_INFINITY;
    await eventually(`${generation} is active`, async () => {
      if (await this.isActive(generation)) return true;
      if (performance.now() - signalled > SIGNAL_AGAIN_MS) {
        signalled = performance.now();
        process.kill(this.pid, 'SIGUSR2');
      }
      return false;
    });
  }

  /** Kills the master and its workers at once, as the OOM killer would. */
  async kill(): Promise<void> {
    const child = this.#process;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const worker = Number(
      /^Pid: (\d+)$/m.exec(await this.runtime.ask('show info').catch(() => ''))?.[1] ?? 0,
    );
    const ended = once(child, 'exit');
    // A worker ends by itself soon after its master.
    if (worker > 1) process.kill(worker, 'SIGKILL');
    child.kill('SIGKILL');
    await ended;
    this.#process = undefined;
  }

  async close(): Promise<void> {
    const child = this.#process;
    if (child !== undefined && child.exitCode === null) {
      const ended = once(child, 'exit');
      child.kill('SIGTERM');
      await ended;
    }
    keepLog('haproxy', this.#log);
    await rm(this.folder, { recursive: true, force: true });
  }
}
