/** Starts ledger processes on one database, as a platform would. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Ledger } from '../src/client/ledger.ts';
import { eraseToken } from '../src/erase-token.ts';
import { eventually } from '@holdfast/router/testing/haproxy';
import { keepLog } from '@holdfast/testing/kept-logs';
import { freePort } from '@holdfast/testing/free-port';
import { program } from '@holdfast/testing/programs';

const TOKEN = 'a token of this test alone';
export const SEED = Buffer.alloc(32, 3).toString('base64url');

export class LedgerProcesses implements AsyncDisposable {
  readonly folder: string;
  readonly #children = new Map<string, ChildProcess>();
  readonly #ports = new Map<string, number>();
  #log = '';

  private constructor(folder: string) {
    this.folder = folder;
  }

  static async create(): Promise<LedgerProcesses> {
    const folder = await mkdtemp(join(tmpdir(), 'holdfast-ledger-'));
    await writeFile(join(folder, 'token'), TOKEN);
    await writeFile(join(folder, 'key'), SEED);
    return new LedgerProcesses(folder);
  }

  /** Starts a process, or restarts it on its previous port. */
  async start(name: string, databaseUrl: string): Promise<void> {
    const port = this.#ports.get(name) ?? (await freePort());
    this.#ports.set(name, port);
    const child = spawn(process.execPath, [program, 'ledger', 'serve'], {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: {
        PATH: process.env['PATH'],

        HOME: process.env['HOME'],
        DATABASE_URL: databaseUrl,
        HOST: '127.0.0.1',
        PORT: String(port),
        INSTANCE: name,
        HOLDFAST_LEDGER_APP: 'shop',
        HOLDFAST_LEDGER_TOKEN_FILE: join(this.folder, 'token'),
        HOLDFAST_LEDGER_KEY_FILE: join(this.folder, 'key'),
        HOLDFAST_LEDGER_CHECKPOINTS: join(this.folder, 'checkpoints'),
      },
    });
    this.#children.set(name, child);
    for (const output of [child.stdout, child.stderr])
      output.on('data', (text: Buffer) => (this.#log += `${name}: ${text.toString()}`));
  }

  /** Waits until the process reports one of these values of `SequencerState`. */
  async until(name: string, ...states: readonly string[]): Promise<{ readonly problem?: string }> {
    let last: { state?: string; problem?: string } = {};
    await eventually(`${name} is ${states.join(' or ')}`, async () => {
      const response = await fetch(`http://127.0.0.1:${this.#ports.get(name)}/state`).catch(() => undefined);
      last = response === undefined ? {} : ((await response.json()) as typeof last);
      return states.includes(last.state ?? '');
    }).catch((cause: unknown) => {
      throw new Error(`it is ${JSON.stringify(last)}: ${this.#log}`, { cause });
    });
    return last;
  }

  url(name: string): string {
    return `http://127.0.0.1:${this.#ports.get(name)}/${encodeURIComponent(TOKEN)}`;
  }

  client(name: string, timeout = 60_000): Ledger {
    return new Ledger({ url: this.url(name), timeout });
  }

  /** Returns the client of a service with `ledgerAccess: erase`. */
  eraser(name: string): Ledger {
    const token = eraseToken({ token: TOKEN, seed: SEED });
    return new Ledger({ url: `http://127.0.0.1:${this.#ports.get(name)}/${token}` });
  }

  pid(name: string): number {
    return this.#children.get(name)?.pid ?? 0;
  }

  /** Pauses or resumes a process. */
  freeze(name: string, isFrozen: boolean): void {
    this.#children.get(name)?.kill(isFrozen ? 'SIGSTOP' : 'SIGCONT');
  }

  async end(name: string, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const child = this.#children.get(name);
    this.#children.delete(name);
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const ended = once(child, 'exit');
    child.kill(signal);
    await ended;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const name of this.#children.keys()) await this.end(name);
    keepLog('ledger', this.#log);
    await rm(this.folder, { recursive: true, force: true });
  }
}
