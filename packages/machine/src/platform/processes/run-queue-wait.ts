/**
 * Measures how long processes have waited for a CPU. This distinguishes a process that is slow on a busy machine from
 * one that hangs.
 */
import { readFileSync } from 'node:fs';
import { orUndefined } from '@holdfast/base';

/**
 * Returns the total run-queue wait of a process and its descendants, in ms. It is 0 if the kernel does not report it.
 */
export function runQueueWaitMs(pid: number): number {
  // The fields are CPU time and run-queue wait (both in ns), and the number of time slices.
  const [, waited = 0] = numbersIn(`/proc/${pid}/schedstat`);
  const children = numbersIn(`/proc/${pid}/task/${pid}/children`);
  return children.reduce((sum, child) => sum + runQueueWaitMs(child), waited / 1e6);
}

function numbersIn(file: string): number[] {
  // The process has exited, or this kernel keeps no scheduler statistics.
  return orUndefined(() => readFileSync(file, 'latin1').trim().split(' ').filter(Boolean).map(Number)) ?? [];
}
