/** `holdfast build` builds and pushes an application's images, and prints their digests. */
import { buildImages, type BuildRequest } from '@holdfast/kubernetes/build';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';

export type BuildOptions = CommonOptions & BuildRequest;

export async function build(options: BuildOptions, context: CommandContext): Promise<number> {
  const built = await buildImages(targetOf(options, context), options);
  if (options.json === true) printJson(context, built);
  else print(context, Object.values(built.images).join('\n'));
  return 0;
}
