/** `holdfast router` is the main process of a router pod. */
import { createLogger } from '../../base/log.ts';
import { routerSettings } from '../../platform/kubernetes/objects/router-settings.ts';
import type { DaemonContext } from '../context.ts';
import { kubeWatch } from './kube-watch.ts';
import { runRouter } from './run-router.ts';

/** Runs until it is signalled. Its settings come from the environment. */
export async function router(context: DaemonContext): Promise<number> {
  const { interrupted, hurried, env } = context;
  const settings = routerSettings(env);
  const log = createLogger(context)();
  const watch = await kubeWatch(env, settings.namespace, log);
  await runRouter({ settings, watch, log, interrupted, hurried });
  return 0;
}
