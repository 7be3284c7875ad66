/**
 * Runs the example in a temporary folder through the command line. Disposing of it stops everything and removes the
 * folder.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Status } from '@holdfast/engine/status';
import { stateFolder } from '@holdfast/machine/daemons';
import { controlSocket } from '@holdfast/machine/drills';
import { freePort } from '@holdfast/testing/free-port';
import { program } from '@holdfast/testing/programs';
import { eventually } from './condition.ts';
import { findProcesses } from './process-cost.ts';

const HOST = '127.0.0.1';
/** A command that takes longer is killed, and the benchmark fails. */
const COMMAND_TIMEOUT_MS = 90_000;
const DEMO_MEMBER = { email: 'alice@example.org', password: 'holdfast' };

const repository = fileURLToPath(new URL('..', import.meta.url));

export class Example implements AsyncDisposable {
  readonly url: string;
  readonly folder: string;

  private constructor(folder: string, port: number) {
    this.folder = folder;
    this.url = `http://${HOST}:${port}`;
  }

  /** Creates a fresh copy, with a router port that is known before the first start. */
  static async create(topology = 'single'): Promise<Example> {
    const folder = await mkdtemp(join(tmpdir(), 'holdfast-bench-'));
    const port = await freePort();
    await cp(join(repository, 'examples/community'), folder, {
      recursive: true,
      filter: (path) => !['.holdfast', 'node_modules'].includes(basename(path)),
    });
    await symlink(join(repository, 'node_modules'), join(folder, 'node_modules'));
    const file = join(folder, 'holdfast.yaml');
    const text = (await readFile(file, 'utf8')).replace('topology: single', `topology: ${topology}`);
    await writeFile(file, `${text}\nrouter: { port: ${port} }\n`);
    return new Example(folder, port);
  }

  /**
   * Runs a command and returns its output.
   * @throws with the output if it fails
   */
  async command(...args: readonly string[]): Promise<string> {
    const child = spawn(process.execPath, [program, ...args], {
      cwd: this.folder,
      stdio: ['ignore', 'pipe', 'pipe'],
      timeout: COMMAND_TIMEOUT_MS,
    });
    let output = '';
    let errors = '';
    child.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
    child.stderr.setEncoding('utf8').on('data', (text: string) => (errors += text));
    const [code] = (await once(child, 'close')) as [number | null];
    if (code !== 0) throw new Error(`holdfast ${args.join(' ')} ended with ${code}: ${output}${errors}`);
    return output;
  }

  async status(): Promise<Status> {
    return JSON.parse(await this.command('status', '--json')) as Status;
  }

  /** Returns the pids of the instances, the database, the router and the controller. */
  async processes(): Promise<number[]> {
    const { services, database, router } = await this.status();
    const instances = services.flatMap((service) => service.instances);
    const started = [...instances, database, router].flatMap(({ pid }) =>
      typeof pid === 'number' ? [pid] : [],
    );
    return [...started, this.controller()];
  }

  /** Returns the pid of the controller that `up --detach` started. */
  controller(): number {
    const [pid] = findProcesses('controller', join(this.folder, 'holdfast.yaml'));
    if (pid === undefined) throw new Error('no controller runs');
    return pid;
  }

  /** The router's runtime API socket. */
  get runtimeSocket(): string {
    return join(stateFolder(this.folder).sockets, 'router.sock');
  }

  /** The controller's control socket. */
  get controlSocket(): string {
    return controlSocket(stateFolder(this.folder));
  }

  /** Waits until a member can log in through the router. */
  async loginAnswers(): Promise<void> {
    const request: RequestInit = {
      method: 'POST',
      headers: { 'content-type': 'application/json', 'x-user': DEMO_MEMBER.email },
      body: JSON.stringify(DEMO_MEMBER),
    };
    await this.#answers('/login/session', request);
  }

  /** Waits until the router serves the page. */
  async communityAnswers(): Promise<void> {
    await this.#answers('/', {});
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.command('down');
    await rm(this.folder, { recursive: true, force: true });
  }

  async #answers(path: string, request: RequestInit): Promise<void> {
    await eventually(`${path} answers`, async () => {
      const response = await fetch(`${this.url}${path}`, request).catch(() => undefined);
      await response?.arrayBuffer();
      return response?.ok === true ? true : undefined;
    });
  }
}
