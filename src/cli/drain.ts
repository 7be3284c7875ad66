/** `holdfast drain` is the sidecar that delays the shutdown of a stateful pod until its users have left. */
import { drainSettings } from '../platform/kubernetes/objects/drain-settings.ts';
import { serveDrain } from '../daemon/drain/drain-server.ts';
import type { CommonOptions, VerbContext } from './verb.ts';

/** Runs until it is signalled. Its settings come from the environment. */
export async function drain(_options: CommonOptions, context: VerbContext): Promise<number> {
  const log = (text: string): boolean => context.stdout.write(`${new Date().toISOString()} ${text}\n`);
  await serveDrain(drainSettings(context.env), log, context.interrupted);
  return 0;
}
