/** `holdfast volume import` and `export`. */
import { resolve } from 'node:path';
import { UserError } from '@holdfast/base';
import { megabytes } from '@holdfast/base/text';
import { exportVolume, importVolume } from './operations/volumes/transfer.ts';
import { keepPrivate } from '@holdfast/machine';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';
import { TransferProgress } from './display/transfer-progress.ts';

export interface VolumeOptions extends CommonOptions {
  readonly path?: string;
  readonly instance?: string;
  readonly replace?: boolean;
}

export async function transferVolume(
  direction: 'import' | 'export',
  [volume = '', folder = '']: readonly string[],
  options: VolumeOptions,
  context: CommandContext,
): Promise<number> {
  const { path, replace } = options;
  if (!/^[1-9]\d{0,5}$/.test(options.instance ?? '1'))
    throw new UserError('--instance must be a number from 1');
  const instance = options.instance === undefined ? undefined : Number(options.instance);
  using progress = new TransferProgress(context.stderr, `${direction}ing`);
  const onBytes = (bytes: number): void => {
    progress.bytes += bytes;
  };
  const target = { ...targetOf(options, context), notify: progress.say };
  if (direction === 'export')
    await keepPrivate(target, { kind: 'folder', path: resolve(context.cwd, folder) });
  await (direction === 'import' ? importVolume : exportVolume)(target, {
    volume,
    instance,
    folder,
    path,
    replace,
    onBytes,
  });
  progress.end();
  const route =
    direction === 'import' ? `${folder} to the volume ${volume}` : `the volume ${volume} to ${folder}`;
  if (options.json === true)
    printJson(context, { volume, folder: resolve(context.cwd, folder), bytes: progress.bytes });
  else print(context, `Copied ${megabytes(progress.bytes)} from ${route}.`);
  return 0;
}
