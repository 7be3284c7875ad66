/** `holdfast dashboard` serves a live page about the application until Ctrl-C. */
import { once } from 'node:events';
import { connect } from '@holdfast/client';
import { serveDashboard } from '@holdfast/dashboard';
import { requireContextForNamespace } from './cluster-flags.ts';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';

export interface DashboardOptions extends CommonOptions {
  readonly actions?: boolean;
  readonly port?: number;
}

export async function dashboard(options: DashboardOptions, context: CommandContext): Promise<number> {
  requireContextForNamespace(options);
  const target = targetOf(options, context);
  const client = await connect(target);
  // An application that is not running is reported here, and not in the browser.
  await client.status();
  const allowsActions = options.actions === true;
  await using served = await serveDashboard({
    client,
    target,
    allowsActions,
    port: options.port,
    onNextLink: (link) => target.notify(`The link was used. For another browser: ${link}`),
  });
  if (options.json === true) printJson(context, { url: served.link });
  else print(context, served.link);
  const mode = allowsActions ? 'can change the application' : 'is read-only without --actions';
  target.notify(`The link works once. The dashboard ${mode}. Ctrl-C stops it.`);
  if (!context.interrupted.aborted) await once(context.interrupted, 'abort');
  return 0;
}
