/** Works on an application's processes directly, under its lock, for a controller or while there is none. */
import type { NamedPhasePlan } from '@holdfast/engine';
import { loadApp } from '@holdfast/spec/parse';
import { Controller } from '../controller/controller.ts';
import { claimStateFolder } from '../platform/state/claim.ts';
import { tryLock, type ControllerLock } from '../platform/state/lock.ts';
import { MachinePlatform } from '../platform/machine-platform.ts';
import { openStateFolder } from '../platform/state/open-state-folder.ts';
import { releasePorts } from '../platform/ports/reservations.ts';
import { refuseOrphans } from '../platform/processes/orphans.ts';
import { fileStateStore } from '../platform/state/file-state-store.ts';
import type { LocalSetup } from './local-setup.ts';

/** The machine platform of an application, locked for this process alone. */
export interface LockedMachine {
  readonly platform: MachinePlatform;
  readonly lock: ControllerLock;
  /** Releases the lock. The application's processes keep running. */
  release(): Promise<void>;
}

/**
 * Takes the application's lock and adopts its running processes. Returns undefined when another process holds the lock.
 */
export async function lockMachine(
  setup: Pick<LocalSetup, 'folder' | 'state' | 'shell'>,
): Promise<LockedMachine | undefined> {
  await openStateFolder(setup.state);
  const lock = await tryLock(setup.state.lock, setup.shell['PATH'] ?? '');
  if (lock === undefined) return undefined;
  try {
    await claimStateFolder(setup.state);
  } catch (error) {
    await lock.release();
    throw error;
  }
  const platform = new MachinePlatform(setup);
  const release = async (): Promise<void> => {
    await platform.close();
    releasePorts();
    await lock.release();
  };
  try {
    await platform.open();
    return { platform, lock, release };
  } catch (error) {
    await release();
    throw error;
  }
}

/** Returns what `up` would do now, without starting anything. Returns undefined when a controller holds the lock. */
export async function planApplication(
  setup: LocalSetup,
  recreates: boolean,
): Promise<readonly NamedPhasePlan[] | undefined> {
  const { app } = await loadApp(setup.file, setup.folder);
  await refuseOrphans(setup.state);
  const machine = await lockMachine(setup);
  if (machine === undefined) return undefined;
  try {
    const controller = new Controller(machine.platform, fileStateStore(setup.state));
    await controller.store.open();
    return await controller.preview(app, recreates);
  } finally {
    await machine.release();
  }
}

/** Stops the processes that a dead controller has left behind. Returns undefined when a controller holds the lock. */
export async function stopLeftovers(
  setup: Pick<LocalSetup, 'folder' | 'state' | 'shell'>,
  progress: (text: string) => void,
  hurry: AbortSignal,
): Promise<true | undefined> {
  const machine = await lockMachine(setup);
  if (machine === undefined) return undefined;
  try {
    await machine.platform.end(progress, hurry);
    return true;
  } finally {
    await machine.release();
  }
}
