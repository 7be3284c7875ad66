/** Measures the machine's noise by timing the same work repeatedly. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { findProgram, type Program } from '@holdfast/base/processes';
import { median, spread, type Measurement } from './measurement.ts';

const TIMES = 11;
/** This takes about a tenth of a second on one core. */
const HASHES = 60_000;

/** Differences smaller than the reported spread are not meaningful. */
export function measureNoise(): Measurement[] {
  work();
  const times = Array.from({ length: TIMES }, () => {
    const start = performance.now();
    work();
    return performance.now() - start;
  });
  const middle = median(times);
  const about = `the same work on one core: ${spread(times)} ms`;
  return [
    { name: 'noise.work', value: middle, unit: 'ms', about },
    { name: 'noise.spread', value: (100 * (Math.max(...times) - Math.min(...times))) / middle, unit: '%' },
  ];
}

/** Describes the machine and the program versions in one line. */
export function describeMachine(): string {
  return [
    `${availableParallelism()} cores`,
    `Node ${process.versions.node}`,
    `HAProxy ${versionOf('haproxy', '-v')}`,
    `MariaDB ${versionOf('mariadbd', '--version')}`,
  ].join(', ');
}

function work(): void {
  let digest = 'holdfast';
  for (let n = 0; n < HASHES; n += 1) digest = createHash('sha1').update(digest).digest('hex');
}

function versionOf(program: Program, flag: string): string {
  const path = findProgram(program, process.env['PATH'] ?? '');
  if (path === undefined) return 'missing';
  return /\d+\.\d+\.\d+/.exec(execFileSync(path, [flag], { encoding: 'utf8' }))?.[0] ?? 'unknown';
}
