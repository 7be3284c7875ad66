/** `holdfast render` prints what `deploy` would send, or what the controller would create, as YAML. */
import { toYaml } from '@holdfast/base/yaml';
import { renderApp } from '@holdfast/kubernetes/deploy';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { printJson } from './display/output.ts';

export interface RenderOptions extends CommonOptions {
  /** Prints the controller's objects instead of the App. */
  readonly objects?: boolean;
}

export async function render(options: RenderOptions, context: CommandContext): Promise<number> {
  const objects = await renderApp(targetOf(options, context), options);
  if (options.json === true) printJson(context, objects);
  else for (const object of objects) context.stdout.write(`---\n${toYaml(object)}`);
  return 0;
}
