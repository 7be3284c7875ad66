/** Measures the CPU time of short commands, which is mostly that of loading their code. */
import { execFileSync } from 'node:child_process';
import { program } from '@holdfast/testing/programs';
import type { Bench } from './bench.ts';
import { Example } from './example.ts';
import { median, spread } from './measurement.ts';
import { childrenCpuSeconds } from './process-cost.ts';

const TURNS = 5;
/** The kernel counts in steps of 10 ms, so each turn runs a command this many times. */
const RUNS = 6;
const GOAL_RATIO = 4;

export const commands: Bench = {
  title: 'the CPU time of commands, against node -e 0',
  async run() {
    await using example = await Example.create();
    await example.command('up', '--detach');
    const cpuMs = (...args: string[]): number => {
      const before = childrenCpuSeconds();
      for (let run = 0; run < RUNS; run++) execFileSync(process.execPath, args, { cwd: example.folder });
      return (1000 * (childrenCpuSeconds() - before)) / RUNS;
    };
    return ['status', '--help'].map((command) => {
      const turns = Array.from({ length: TURNS }, () => ({
        own: cpuMs(program, command),
        node: cpuMs('-e', '0'),
      }));
      const own = turns.map((turn) => turn.own);
      const peer = median(turns.map(({ node }) => node));
      const about = `median, ${spread(own)}; peer: node -e 0`;
      return {
        name: `command.${command.replace('--', '')}`,
        value: median(own),
        unit: 'ms',
        peer,
        goal: GOAL_RATIO * peer,
        about,
      };
    });
  },
};
