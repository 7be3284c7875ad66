/** Starts the controller of an application as a background process. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { open } from 'node:fs/promises';
import { EXIT_USER, OperationError, orUndefined, UserError } from '@holdfast/base';
import { ownProgram, SMALL_MALLOC } from '@holdfast/base/processes';
import { holderOf } from '../platform/state/lock-holder.ts';
import { ControllerLost } from './control-client.ts';
import { EXIT_TAKEN, type LocalSetup } from './local-setup.ts';

/** Returns Node's arguments for the controller of the application in `file`. */
export function controllerArguments(file: string): string[] {
  return [ownProgram, 'controller', '--app', file];
}

export interface StartedController {
  readonly pid: number | undefined;
  /** Aborted when the process has exited. */
  readonly gone: AbortSignal;
  /** Whether another process holds the lock. Ask only once a controller has responded. */
  hasRival(): boolean;
  /** Whether it exited because another controller holds the lock. */
  wasTaken(): boolean;
  /** Returns the error that it exited with, read from its log. */
  why(): Promise<Error>;
}

export async function startController(setup: LocalSetup): Promise<StartedController> {
  const log = await open(setup.state.controllerLog, 'a', 0o600);
  const { size } = await log.stat();
  const child = spawn(process.execPath, controllerArguments(setup.file), {
    cwd: setup.folder,
    detached: true,
    stdio: ['ignore', log.fd, log.fd],
    env: { ...SMALL_MALLOC, ...setup.shell },
  });
  const spawned = once(child, 'spawn');
  const gone = new AbortController();
  child.once('exit', () => gone.abort());
  await spawned;
  await log.close();
  child.unref();
  const why = async (): Promise<Error> => {
    if (child.signalCode !== null) return new ControllerLost();
    const file = await open(setup.state.controllerLog);
    try {
      const text = (await file.readFile('utf8')).slice(size).trim();
      const words = text === '' ? 'the controller exited immediately' : text;
      return child.exitCode === EXIT_USER
        ? new UserError(words.replace(/^holdfast: /, ''))
        : new OperationError(words);
    } finally {
      await file.close();
    }
  };
  // Finding the holder reads all of /proc, so the answer that cannot change is kept.
  let isAlone = false;
  const hasRival = (): boolean => {
    isAlone ||= (orUndefined(() => holderOf(setup.state.lock))?.pid ?? child.pid) === child.pid;
    return !isAlone;
  };
  return { pid: child.pid, gone: gone.signal, hasRival, wasTaken: () => child.exitCode === EXIT_TAKEN, why };
}
