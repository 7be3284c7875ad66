/** Controls the load generator processes, each of which runs a share of the users, and merges their results. */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { OperationError } from '@holdfast/base';
import { machineTime, type RequestRecord } from './request-record.ts';
import { encoded, merged, percentile } from './latencies.ts';
import type { LoadCommand, LoadPart, LoadReply, StagePart, StagePlan } from './messages.ts';

/** The result of a stage. Times are in ms. */
export interface StageResult {
  readonly users: number;
  /** Scheduled requests per second, and correct responses per second. */
  readonly offered: number;
  readonly served: number;
  /** The percentage of requests that failed. */
  readonly errors: number;
  readonly failures: Readonly<Record<string, number>>;
  /** The latency at the target's percentile. */
  readonly latency: number;
  readonly median: number;
  readonly isCutShort: boolean;
  readonly load: LoadHealth;
  /** The latencies in µs, as a compressed HDR histogram. */
  readonly histogram: string;
}

/** The health of the load generator itself. */
export interface LoadHealth {
  readonly processes: number;
  /** The CPUs that it used in total, and the most that one process used. */
  readonly cpu: number;
  readonly busiest: number;
  /** The p99 of how late requests were sent. */
  readonly delay: number;
}

export class Load {
  readonly #processes: readonly ChildProcess[];
  readonly #share: number;
  #hasUsers = false;

  private constructor(processes: readonly ChildProcess[], share: number) {
    this.#processes = processes;
    this.#share = share;
  }

  /** @param program is forked with `args` for each process, and must call `serveLoad` */
  static start(
    { program, args }: { readonly program: string; readonly args: readonly string[] },
    about: Omit<LoadPart, 'part'>,
  ): Load {
    const processes = Array.from({ length: about.parts }, (_, part) => {
      const child = fork(program, args, {
        stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
        // A session of its own keeps Ctrl-C from reaching it, so that the parent can stop the load in order.
        detached: true,
        serialization: 'advanced',
      });
      child.send({ do: 'know', ...about, part } satisfies LoadCommand);
      return child;
    });
    return new Load(processes, about.scenario.target.share);
  }

  /** Whether users have been started and not logged out since. */
  get hasUsers(): boolean {
    return this.#hasUsers;
  }

  /**
   * Starts the virtual users up to this number.
   * @returns the problems
   */
  async startUsers(users: number): Promise<readonly string[]> {
    this.#hasUsers = true;
    return problemsIn(await this.#all({ do: 'start', users }));
  }

  async endUsers(): Promise<readonly string[]> {
    this.#hasUsers = false;
    return problemsIn(await this.#all({ do: 'end' }));
  }

  async stage(plan: StagePlan): Promise<StageResult> {
    const replies = await this.#all({ do: 'stage', ...plan });
    const parts = replies.flatMap((reply) => (reply.said === 'stage' ? [reply] : []));
    return together(parts, plan, this.#share);
  }

  /**
   * Runs the first `users` users until `enough` is called.
   * @returns every request, in the order of the responses
   */
  async goOn(users: number): Promise<readonly RequestRecord[]> {
    const replies = await this.#all({ do: 'go-on', users });
    const requests = replies.flatMap((reply) => (reply.said === 'history' ? reply.requests : []));
    return requests.toSorted((a, b) => a.answered - b.answered);
  }

  enough(): void {
    this.#broadcast({ do: 'enough' });
  }

  /** Returns the time on the clock of the requests, in ms. */
  now(): Promise<number> {
    return Promise.resolve(machineTime());
  }

  /** Ends the current stage or run early. */
  stop(): void {
    this.#broadcast({ do: 'stop' });
  }

  #broadcast(command: LoadCommand): void {
    for (const child of this.#processes) if (child.connected) child.send(command);
  }

  /** Kills the processes, whatever they are doing. */
  async close(): Promise<void> {
    await Promise.all(
      this.#processes.map(async (child) => {
        if (child.exitCode !== null || child.signalCode !== null) return;
        const ended = once(child, 'exit');
        child.kill('SIGKILL');
        await ended;
      }),
    );
  }

  #all(command: LoadCommand): Promise<LoadReply[]> {
    return Promise.all(this.#processes.map((child) => ask(child, command)));
  }
}

async function ask(child: ChildProcess, command: LoadCommand): Promise<LoadReply> {
  const { promise, resolve, reject } = Promise.withResolvers<LoadReply>();
  const lost = (): void => reject(new OperationError('a load generator process has exited'));
  child.once('message', resolve).once('exit', lost);
  try {
    if (!child.connected) lost();
    else child.send(command);
    const reply = await promise;
    if (reply.said === 'failed') throw new OperationError(`the load failed: ${reply.message}`);
    return reply;
  } finally {
    child.off('message', resolve).off('exit', lost);
  }
}

function problemsIn(replies: readonly LoadReply[]): string[] {
  return [...new Set(replies.flatMap((reply) => (reply.said === 'done' ? reply.problems : [])))];
}

function together(parts: readonly StagePart[], { users }: StagePlan, share: number): StageResult {
  const sum = (of: (part: StagePart) => number): number => parts.reduce((total, part) => total + of(part), 0);
  const due = sum((part) => part.due);
  const right = sum((part) => part.right);
  const late = sum((part) => part.late);
  const latencies = merged(parts.map((part) => part.latencies));
  const seconds = Math.max(1, ...parts.map(({ counted }) => counted)) / 1000;
  return {
    users,
    offered: due / seconds,
    served: right / seconds,
    errors: due === 0 ? 0 : (100 * (due - right - late)) / due,
    failures: counted(parts),
    latency: percentile(latencies, share),
    median: percentile(latencies, 50),
    isCutShort: parts.some((part) => part.isCutShort),
    load: {
      processes: parts.length,
      cpu: sum((part) => part.cpu),
      busiest: Math.max(...parts.map((part) => part.cpu)),
      delay: percentile(merged(parts.map((part) => part.delays)), 99),
    },
    histogram: encoded(latencies),
  };
}

/** Adds up the failures of all processes by kind, most frequent first. */
function counted(parts: readonly StagePart[]): Record<string, number> {
  const counts = new Map<string, number>();
  for (const [what, count] of parts.flatMap(({ failures }) => Object.entries(failures)))
    counts.set(what, (counts.get(what) ?? 0) + count);
  return Object.fromEntries([...counts].toSorted(([, a], [, b]) => b - a));
}
