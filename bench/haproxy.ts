/** An HAProxy with one worker, run from a folder for a benchmark. Disposing of it stops it, but leaves the folder. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { RuntimeSocket } from '@holdfast/base/haproxy';
import { requireProgram } from '@holdfast/base/processes';
import { haproxyArguments } from '@holdfast/router/config';
import { infoField, type RouterSockets } from '@holdfast/router/testing';
import { eventually } from './condition.ts';
import { cpuSeconds } from './process-cost.ts';

export class Haproxy implements AsyncDisposable {
  readonly runtime: RuntimeSocket;
  readonly #master: ChildProcess;
  /** The worker's pid. */
  readonly worker: number;

  private constructor(runtime: RuntimeSocket, master: ChildProcess, worker: number) {
    this.runtime = runtime;
    this.#master = master;
    this.worker = worker;
  }

  /** Starts HAProxy with a configuration, which must have its runtime socket at `runtimeSocket(folder)`. */
  static async start(folder: string, config: string): Promise<Haproxy> {
    const file = join(folder, 'haproxy.cfg');
    await writeFile(file, config);
    const master = spawn(requireProgram('haproxy', process.env['PATH'] ?? ''), haproxyArguments(file), {
      cwd: folder,
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    let log = '';
    master.stderr.setEncoding('utf8').on('data', (text: string) => (log += text));
    const runtime = new RuntimeSocket(runtimeSocket(folder));
    const worker = await eventually('HAProxy answers', async () => {
      if (master.exitCode !== null) throw new Error(`HAProxy ended: ${log}`);
      const info = await runtime.ask('show info').catch(() => '');
      return infoField(info, 'Pid');
    });
    return new Haproxy(runtime, master, Number(worker));
  }

  /** The worker's CPU time so far, in seconds. */
  get cpu(): number {
    return cpuSeconds(this.worker);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#master.exitCode !== null) return;
    const ended = once(this.#master, 'exit');
    this.#master.kill('SIGTERM');
    await ended;
  }
}

/** Returns the runtime API socket of an HAProxy in this folder. */
export function runtimeSocket(folder: string): string {
  return join(folder, 'runtime.sock');
}

/** Returns all sockets that Holdfast's configuration needs. */
export function routerSockets(folder: string): RouterSockets {
  return { runtime: runtimeSocket(folder), peer: join(folder, 'peer.sock'), next: join(folder, 'next.sock') };
}
