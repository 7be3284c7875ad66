/**
 * Runs parts of the gate side by side. On fast cores one part leaves much of the CPU time unused, because its tests wait
 * for timeouts, probes and pods.
 */
import { EXCLUSIVE, needOfAll } from '../test-files.ts';

export interface DuePart {
  readonly files: readonly string[];
  /** No second cluster may run beside its own. */
  readonly isSerial?: boolean | undefined;
}

export interface Schedule {
  /** The most parts that run at once. */
  readonly jobs: number;
  /** Resolves when the CPUs have room for a further part. */
  readonly untilRoom: (signal: AbortSignal) => Promise<void>;
  /** No part starts once it is aborted. */
  readonly signal: AbortSignal;
}

function mayShare(one: DuePart, other: DuePart): boolean {
  const both = [one, other];
  if (both.some(({ files }) => files.some((file) => EXCLUSIVE.includes(file)))) return false;
  const areClusters = both.every(({ files }) => needOfAll(files) === 'cluster');
  return !(areClusters && both.some(({ isSerial }) => isSerial === true));
}

/**
 * Starts the first waiting part that may run beside the running ones, whenever there is room.
 * @param run gets a slot below `jobs` that no other running part has
 */
export async function sideBySide<Part extends DuePart>(
  parts: readonly Part[],
  { jobs, untilRoom, signal }: Schedule,
  run: (part: Part, slot: number) => Promise<void>,
): Promise<void> {
  const waiting = new Set(parts);
  const running = new Map<Part, Promise<void>>();
  const slots = Array.from({ length: jobs }, (_, slot) => slot);
  while (waiting.size > 0 && !signal.aborted) {
    const next = [...waiting].find((part) => [...running.keys()].every((other) => mayShare(part, other)));
    if (next === undefined || slots.length === 0) await Promise.race(running.values());
    else if (running.size === 0 || (await hasRoom())) start(next);
  }
  await Promise.all(running.values());

  /** Returns false if a part ends first, because an earlier part may then be next. */
  async function hasRoom(): Promise<boolean> {
    const over = new AbortController();
    const room = untilRoom(over.signal).then(() => !signal.aborted);
    return (await Promise.race([room, ...running.values()]).finally(() => over.abort())) === true;
  }

  function start(part: Part): void {
    const slot = slots.shift() ?? 0;
    const release = (): void => {
      running.delete(part);
      slots.unshift(slot);
    };
    waiting.delete(part);
    running.set(part, run(part, slot).then(release));
  }
}
