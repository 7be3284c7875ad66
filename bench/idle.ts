/**
 * Measures the example at rest, with replication, the ledger and the SQL proxy, and without its own services. IDLE_TOPOLOGY chooses
 * another topology, and IDLE_SETTLE the seconds to wait first.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { defined } from '@holdfast/base';
import type { Bench } from './bench.ts';
import { Example } from './example.ts';
import type { Measurement } from './measurement.ts';
import { belongsTo, commandLine, cpuSeconds, findProcesses, proportionalMegabytes } from './process-cost.ts';

/** The wait before measuring excludes the startup work. */
const SETTLE_SECONDS = Number(process.env['IDLE_SETTLE'] ?? 60);
const WINDOW_SECONDS = 30;
const TOPOLOGY = process.env['IDLE_TOPOLOGY'] ?? 'replication';

interface Component {
  readonly name: string;
  readonly commandLine: RegExp;
  readonly isNode?: true;
  readonly goals?: { readonly memory?: number; readonly cpu?: number };
}

const COMPONENTS: readonly Component[] = [
  {
    name: 'controller',
    commandLine: /holdfast\.js controller/,
    isNode: true,
    goals: { memory: 60, cpu: 0.5 },
  },
  { name: 'agent', commandLine: /holdfast\.js agent/, isNode: true, goals: { memory: 45 } },
  { name: 'ledger', commandLine: /holdfast\.js ledger/, isNode: true },
  { name: 'sql-proxy', commandLine: /holdfast\.js sql-proxy/, isNode: true },
  { name: 'mariadb', commandLine: /^\S*mariadbd / },
  { name: 'haproxy', commandLine: /^\S*haproxy / },
];

interface Cost {
  readonly memory: number;
  readonly cpu: number;
}

export const idle: Bench = {
  title: `the example at rest, with ${TOPOLOGY} and the ledger`,
  async run(progress) {
    await using example = await Example.create(TOPOLOGY);
    await example.command('up', '--detach');
    progress(`waiting for ${SETTLE_SECONDS} s, then measuring for ${WINDOW_SECONDS} s`);
    await delay(SETTLE_SECONDS * 1000);
    const own = findProcesses().filter((pid) => belongsTo(pid, example.folder));
    const costs = await Promise.all(
      COMPONENTS.map((component) =>
        Promise.all(own.filter((pid) => component.commandLine.test(commandLine(pid).join(' '))).map(costOf)),
      ),
    );
    const emptyNode = await emptyNodeMegabytes();
    const all = total(costs.flat());
    return [
      { name: 'idle.memory', value: all.memory, unit: 'MB', goal: 466, about: 'PSS of all processes below' },
      {
        name: 'idle.cpu',
        value: all.cpu,
        unit: '%',
        goal: 5,
        about: `of one core, over ${WINDOW_SECONDS} s`,
      },
      ...COMPONENTS.flatMap((component, at) => figures(component, costs[at] ?? [], emptyNode)),
    ];
  },
};

function figures(
  { name, isNode, goals }: Component,
  costs: readonly Cost[],
  emptyNode: number,
): Measurement[] {
  if (costs.length === 0) return [];
  const each = (field: keyof Cost): string => costs.map((cost) => cost[field].toFixed(1)).join(', ');
  return [
    {
      name: `idle.${name}.memory`,
      value: Math.max(...costs.map(({ memory }) => memory)),
      unit: 'MB',
      ...defined({ goal: goals?.memory, peer: isNode && emptyNode }),
      about: `largest PSS of ${each('memory')}${isNode ? '; peer: Node without a program' : ''}`,
    },
    {
      name: `idle.${name}.cpu`,
      value: total(costs).cpu,
      unit: '%',
      ...defined({ goal: goals?.cpu }),
      about: `sum of ${each('cpu')}`,
    },
  ];
}

function total(costs: readonly Cost[]): Cost {
  const sum = (field: keyof Cost): number => costs.reduce((all, cost) => all + cost[field], 0);
  return { memory: sum('memory'), cpu: sum('cpu') };
}

/** The memory is the highest of one sample per second, because a heap grows and shrinks. */
async function costOf(pid: number): Promise<Cost> {
  const start = performance.now();
  const before = cpuSeconds(pid);
  let memory = 0;
  for (let second = 0; second < WINDOW_SECONDS; second++) {
    await delay(1000);
    memory = Math.max(memory, proportionalMegabytes(pid));
  }
  return { memory, cpu: (100_000 * (cpuSeconds(pid) - before)) / (performance.now() - start) };
}

async function emptyNodeMegabytes(): Promise<number> {
  const child = spawn(process.execPath, ['-e', 'console.log(); process.stdin.resume()']);
  await once(child.stdout, 'data');
  const memory = proportionalMegabytes(child.pid ?? 0);
  child.stdin.end();
  await once(child, 'exit');
  return memory;
}
