/** Injects faults into processes on this machine. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { pollUntil } from '@holdfast/base';
import { socketHost } from '@holdfast/base/network';
import type { TemporaryFault } from '../faults/temporary-faults.ts';

/** Kills a process and its children, as a crash would. Each managed process leads its own process group. */
export function killAll(leader: number): void {
  process.kill(-leader, 'SIGKILL');
}

/**
 * Injects a temporary fault into a process group, from a detached process that also undoes it if this one dies.
 * Resolves when the fault is over, or with a description of what went wrong.
 */
export async function injectFault(leader: number, fault: TemporaryFault): Promise<string | undefined> {
  const [program, ...args] = fault({ group: leader });
  const child = spawn(program, args, { stdio: 'ignore', detached: true });
  const [code] = (await once(child, 'exit')) as [number | null];
  return code === 0 ? undefined : `the process ${leader} has exited meanwhile, or could not be reached`;
}

/** How long the kernel may take to close the sockets of a killed process, in ms. */
const CLOSE_TIMEOUT = 2_000;
const POLL_INTERVAL = 2;

/** Waits until connections are refused. A killed process accepts them until its last thread has exited. */
export async function unreachable(address: string): Promise<void> {
  await pollUntil(() => isRefused(address), { interval: POLL_INTERVAL, timeout: CLOSE_TIMEOUT });
}

/** An address that is silent for this many ms counts as unreachable, like that of a deleted pod. */
const SILENCE = 1_000;

export async function isRefused(address: string): Promise<boolean> {
  const url = new URL(`http://${address}`);
  const socket = connect({ host: socketHost(url), port: Number(url.port) });
  // The socket may still emit an error after the timeout.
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
