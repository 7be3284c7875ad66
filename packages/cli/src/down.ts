/** `holdfast down` stops an application and keeps its data. */
import { platformOf } from '@holdfast/client';
import { requireContextForNamespace } from './cluster-flags.ts';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';

export async function down(options: CommonOptions, context: CommandContext): Promise<number> {
  requireContextForNamespace(options);
  const target = targetOf(options, context);
  const hasData = await platformOf(target).stop(target);
  if (options.json === true) printJson(context, { ended: true });
  else print(context, hasData ? 'Everything has stopped; the data is kept.' : 'Everything has stopped.');
  return 0;
}
