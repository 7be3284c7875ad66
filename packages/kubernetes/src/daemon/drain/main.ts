/** `holdfast drain` is the sidecar that delays the shutdown of a stateful pod until its users have left. */
import { createLogger, type DaemonContext } from '@holdfast/base';
import { drainSettings } from '../../platform/objects/drain-settings.ts';
import { serveDrain } from './drain-server.ts';

/** Runs until it is signalled. Its settings come from the environment. */
export async function drain(context: DaemonContext): Promise<number> {
  const log = createLogger(context)();
  await serveDrain(drainSettings(context.env), log, context.interrupted);
  return 0;
}
