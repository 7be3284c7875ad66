/** What drills do to processes of this machine. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { socketHost } from '../../base/host-and-port.ts';
import { sleep } from '../../base/sleep.ts';
import type { PassingFault } from '../../drill/passing-faults.ts';

/** Ends a process and everything that was started with it, as a crash does: each leads a session of its own. */
export function killAll(leader: number): void {
  process.kill(-leader, 'SIGKILL');
}

/**
 * Does it to a process and everything that was started with it, from a process that outlives this one. Resolves when it is over, or
 * with what went wrong.
 */
export async function suffer(leader: number, fault: PassingFault): Promise<string | undefined> {
  const [program, ...args] = fault({ group: leader });
  const child = spawn(program, args, { stdio: 'ignore', detached: true });
  const [code] = (await once(child, 'exit')) as [number | null];
  return code === 0 ? undefined : `the process ${leader} has ended meanwhile, or could not be reached`;
}

/** How long the kernel may take to close what a killed process listened to; ms. */
const CLOSE_TIMEOUT = 2_000;
const LOOK_INTERVAL = 2;

/** Waits until nobody listens there: a process accepts connections until its last thread has ended. */
export async function unreachable(address: string): Promise<void> {
  const limit = AbortSignal.timeout(CLOSE_TIMEOUT);
  while (!limit.aborted && !(await isRefused(address))) await sleep(LOOK_INTERVAL);
}

/** How long an address may say nothing at all, as that of a pod does which is gone; ms. */
const SILENCE = 1_000;

export async function isRefused(address: string): Promise<boolean> {
  const url = new URL(`http://${address}`);
  const socket = connect({ host: socketHost(url), port: Number(url.port) });
  // It may say so after it was given up.
  socket.on('error', () => undefined);
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(SILENCE) });
    return false;
  } catch {
    return true;
  } finally {
    socket.destroy();
  }
}
