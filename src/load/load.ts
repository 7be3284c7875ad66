/** The load as the verb has it: its processes, each with a part of the users, and what they have seen together. */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { OperationError } from '../base/errors.ts';
import { machineTime, type Asked } from './asked.ts';
import { encoded, merged, percentile } from './latencies.ts';
import type { Command, LoadPart, Reply, StagePart, StagePlan } from './messages.ts';

/** What became of a stage. Times are ms. */
export interface StageResult {
  readonly users: number;
  /** Requests a second that were due, and right answers a second. */
  readonly offered: number;
  readonly served: number;
  /** Percent of all requests. */
  readonly errors: number;
  readonly failures: Readonly<Record<string, number>>;
  /** At the wanted share of the answers. */
  readonly latency: number;
  readonly median: number;
  readonly isCutShort: boolean;
  readonly load: LoadHealth;
  /** In µs, as a compressed HDR histogram. */
  readonly histogram: string;
}

/** How the load itself was. */
export interface LoadHealth {
  readonly processes: number;
  /** Processors that it used in all, and the largest share of one that one process did. */
  readonly cpu: number;
  readonly busiest: number;
  /** How late 99 of 100 requests were sent at most. */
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

  /** @param program is run with `args` for each process, and calls `serveLoad` */
  static start(
    { program, args }: { readonly program: string; readonly args: readonly string[] },
    about: Omit<LoadPart, 'part'>,
  ): Load {
    const processes = Array.from({ length: about.parts }, (_, part) => {
      const child = fork(program, args, {
        stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
        // In a session of its own: a Ctrl-C is for the verb, which then ends the load in order.
        detached: true,
        serialization: 'advanced',
      });
      child.send({ do: 'know', ...about, part } satisfies Command);
      return child;
    });
    return new Load(processes, about.scenario.target.share);
  }

  /** Whether users were started since they last ended. */
  get hasUsers(): boolean {
    return this.#hasUsers;
  }

  /** Users up to this number start who have not. @returns what went wrong */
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

  /** The first users do what they do until it is `enough`. @returns each request, in the order of the answers */
  async goOn(users: number): Promise<readonly Asked[]> {
    const replies = await this.#all({ do: 'go-on', users });
    const requests = replies.flatMap((reply) => (reply.said === 'history' ? reply.requests : []));
    return requests.toSorted((a, b) => a.answered - b.answered);
  }

  enough(): void {
    this.#tell({ do: 'enough' });
  }

  /** ms by the clock of the requests. */
  now(): Promise<number> {
    return Promise.resolve(machineTime());
  }

  /** What is being done ends early. */
  stop(): void {
    this.#tell({ do: 'stop' });
  }

  #tell(command: Command): void {
    for (const child of this.#processes) if (child.connected) child.send(command);
  }

  /** Ends its processes, whatever they do. */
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

  #all(command: Command): Promise<Reply[]> {
    return Promise.all(this.#processes.map((child) => ask(child, command)));
  }
}

async function ask(child: ChildProcess, command: Command): Promise<Reply> {
  const { promise, resolve, reject } = Promise.withResolvers<Reply>();
  const lost = (): void => reject(new OperationError('a process that makes the load has ended'));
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

function problemsIn(replies: readonly Reply[]): string[] {
  return [...new Set(replies.flatMap((reply) => (reply.said === 'done' ? reply.problems : [])))];
}

function together(parts: readonly StagePart[], { users }: StagePlan, share: number): StageResult {
  const sum = (of: (part: StagePart) => number): number => parts.reduce((total, part) => total + of(part), 0);
  const [due, right, late] = [sum((part) => part.due), sum((part) => part.right), sum((part) => part.late)];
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

/** Failures of all parts by what they were, the most frequent first. */
function counted(parts: readonly StagePart[]): Record<string, number> {
  const counts = new Map<string, number>();
  for (const [what, count] of parts.flatMap(({ failures }) => Object.entries(failures)))
    counts.set(what, (counts.get(what) ?? 0) + count);
  return Object.fromEntries([...counts].toSorted(([, a], [, b]) => b - a));
}
