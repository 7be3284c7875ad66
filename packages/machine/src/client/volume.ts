/** Runs a command on a volume's folder on this machine. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { EXIT_FAILED, UserError } from '@holdfast/base';
import { requireVolume, type Target, type VolumeCommand } from '@holdfast/client';
import { loadApp } from '@holdfast/spec/parse';
import { checkStateFolder } from '../platform/state/open-state-folder.ts';
import { volumeFolder } from '../platform/state/state-folder.ts';
import { findAppFolder } from './app-folder.ts';

/** @returns the command's exit code */
export async function runInMachineVolume(target: Target, request: VolumeCommand): Promise<number> {
  const { state } = await findAppFolder(target);
  const { app } = await loadApp(target.app, target.cwd);
  const folder = volumeFolder(state, requireVolume(app, request).name, request.instance);
  await checkStateFolder(state);
  if (!existsSync(folder))
    throw new UserError('that volume does not exist yet; it is created when its instance first starts');
  const [program = '', ...args] = request.command(folder);
  const { stdin, stdout, stderr } = request.streams;
  const child = spawn(program, args, { env: target.env });
  stdin?.pipe(child.stdin.on('error', () => undefined));
  child.stdout.pipe(stdout, { end: false });
  child.stderr.pipe(stderr, { end: false });
  // Without its streams the command fails, and cleans up after itself.
  const stop = (): void => [child.stdin, child.stdout].forEach((stream) => stream.destroy());
  target.interrupted.addEventListener('abort', stop);
  const [code] = (await once(child, 'close')) as [number | null];
  target.interrupted.removeEventListener('abort', stop);
  return code ?? EXIT_FAILED;
}
