/** `holdfast open` prints a URL at which this machine reaches the router, and on a cluster keeps it working. */
import { once } from 'node:events';
import { connect } from '@holdfast/client';
import { requireContextForNamespace } from './cluster-flags.ts';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';

export interface OpenOptions extends CommonOptions {
  /** The local port. The default is any free one. */
  readonly port?: number;
}

export async function open(options: OpenOptions, context: CommandContext): Promise<number> {
  requireContextForNamespace(options);
  const client = await connect(targetOf(options, context));
  await using router = await client.router({ port: options.port, prefersHttps: true });
  if (options.json === true) printJson(context, { url: router.url });
  else print(context, router.url);
  if (router.forwardsTo === undefined || context.interrupted.aborted) return 0;
  print(context, `Forwarding to ${router.forwardsTo} until Ctrl-C.`, 'stderr');
  await once(context.interrupted, 'abort');
  return 0;
}
