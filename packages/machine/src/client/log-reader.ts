/** Reads the log files of processes on this machine, while they are being written and truncated. */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { sleep, UserError } from '@holdfast/base';
import { readRange, unlessMissing } from '@holdfast/base/files';
import { inTimeOrder, timedByText, WITH_CONTROLLER, type LogLine, type LogQuery } from '@holdfast/client';
import { jobId } from '@holdfast/spec/jobs';
import { sizeOf } from '../platform/processes/log-file.ts';
import type { StateFolder } from '../platform/state/state-folder.ts';

/** The polling interval for followed files, in ms. */
const FOLLOW_INTERVAL = 150;
/** At most this many bytes are read from a file at once. */
const MOST_AT_ONCE = 1_048_576;

/** Returns the ids that have a log file, such as instances, `database`, `router` and `controller`. */
export async function logIds(folder: string): Promise<string[]> {
  const names = (await readdir(folder).catch(unlessMissing)) ?? [];
  return names
    .filter((name) => name.endsWith('.log'))
    .map((name) => name.slice(0, -'.log'.length))
    .sort();
}

/** Returns the last `count` lines of a process's log. An instance's are without those of the earlier instances that had its id. */
export async function lastOutput(state: StateFolder, id: string, count: number): Promise<string[]> {
  // Its schema would slow down every `status`.
  const { readRecords } = await import('../platform/processes/process-record.ts');
  const record = (await readRecords(state.processes).catch(() => [])).find((one) => one.id === id);
  return (await lastLines(state.logs, id, count, record?.outputFrom)).map(({ text }) => text);
}

/** @param from the first byte, unless the log has been truncated since */
async function lastLines(folder: string, id: string, count: number, from = 0): Promise<LogLine[]> {
  const path = join(folder, `${id}.log`);
  const size = await sizeOf(path);
  const text = await readFrom(path, Math.max(from > size ? 0 : from, size - MOST_AT_ONCE), size);
  const lines = text.split('\n');
  if (lines.at(-1) === '') lines.pop();
  return lines.slice(-count).map((line) => ({ id, text: line }));
}

/** Calls `onLine` for each complete line that is written from now on to the logs that `wants` selects. */
export async function followLogs(
  folder: string,
  wants: (id: string) => boolean,
  onLine: (line: LogLine) => void,
  signal: AbortSignal,
): Promise<void> {
  const seen = new Map<string, { offset: number; rest: string }>();
  for (const id of await logIds(folder))
    seen.set(id, { offset: await sizeOf(join(folder, `${id}.log`)), rest: '' });
  while (!signal.aborted) {
    for (const id of (await logIds(folder)).filter(wants)) {
      const before = seen.get(id) ?? { offset: 0, rest: '' };
      seen.set(id, await readOn(folder, id, before, onLine));
    }
    await sleep(FOLLOW_INTERVAL, signal);
  }
}

interface Position {
  readonly offset: number;
  readonly rest: string;
}

/** Calls `onLine` for the complete lines after a position, and returns the next position. */
export async function readOn(
  folder: string,
  id: string,
  before: Position,
  onLine: (line: LogLine) => void,
): Promise<Position> {
  const path = join(folder, `${id}.log`);
  const size = await sizeOf(path);
  // A shorter file has been truncated, so its content is new and does not continue a partial line.
  const isCut = size < before.offset;
  if (isCut && before.rest !== '') onLine({ id, text: before.rest });
  const { offset: from, rest: begun } = isCut ? { offset: 0, rest: '' } : before;
  if (size === from) return { offset: from, rest: begun };
  const to = Math.min(size, from + MOST_AT_ONCE);
  const lines = (begun + (await readFrom(path, from, to))).split('\n');
  const rest = lines.pop() ?? '';
  for (const text of lines) onLine({ id, text });
  return { offset: to, rest };
}

async function readFrom(path: string, from: number, to: number): Promise<string> {
  return to <= from ? '' : (await readRange(path, from, to - from)).toString();
}

/** Implements `AppClient.logs` for the log files in `folder`. */
export async function readLogs(
  folder: string,
  { about, lines, follow }: LogQuery,
  onLine: (line: LogLine) => void,
  signal: AbortSignal,
): Promise<void> {
  const wants = (id: string): boolean =>
    about === undefined
      ? id !== 'controller'
      : about === WITH_CONTROLLER ||
        [about, jobId(about)].includes(id) ||
        (id.startsWith(`${about}-`) && /^\d+$/.test(id.slice(about.length + 1)));
  const ids = await logIds(folder);
  const chosen = ids.filter(wants);
  if (ids.length === 0) throw new UserError('nothing has run here yet; start it: holdfast up');
  if (chosen.length === 0 && about !== undefined)
    throw new UserError(`no output of "${about}"; there is ${ids.join(', ')}`);
  const sources = chosen.map(async (id) => {
    const last = await lastLines(folder, id, lines);
    const { mtimeMs = 0 } = (await stat(join(folder, `${id}.log`)).catch(unlessMissing)) ?? {};
    return timedByText(last, mtimeMs);
  });
  for (const line of inTimeOrder(await Promise.all(sources))) onLine(line);
  if (follow) await followLogs(folder, wants, onLine, signal);
}
