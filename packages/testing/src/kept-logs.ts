/**
 * Keeps the tails of logs, to explain a failed test after its processes are gone. The test runner names a file for
 * them, and prints those of the failed tests.
 */
import { appendFileSync } from 'node:fs';
import { getTestContext } from 'node:test';

export const LOGS_VARIABLE = 'HOLDFAST_TEST_LOGS';
/** The number of characters that are kept. */
const END = 1_500;

export interface KeptLog {
  /** The name of the test, or of the group that it was for. */
  readonly test: string;
  readonly process: string;
  readonly end: string;
}

/** Keeps the end of what a process has written during the test that calls this. */
export function keepLog(process: string, text: string): void {
  const file = globalThis.process.env[LOGS_VARIABLE];
  const test = getTestContext()?.name;
  if (file === undefined || test === undefined || text === '') return;
  // A test that polls a server fills its log with these lines, which would push out the cause.
  const telling = text.replaceAll(/^.*\[Warning\] Aborted connection .*\n/gm, '');
  const kept: KeptLog = { test, process, end: telling.slice(-END) };
  appendFileSync(file, `${JSON.stringify(kept)}\n`);
}
