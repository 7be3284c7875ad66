/** `holdfast router` is the main process of a router pod. */
import { kubeWatch } from '../daemon/router/kube-watch.ts';
import { routerSettings } from '../platform/kubernetes/objects/router-settings.ts';
import { runRouter } from '../daemon/router/run-router.ts';
import { print } from './output.ts';
import type { CommonOptions, VerbContext } from './verb.ts';

/** Runs until it is signalled. Its settings come from the environment. */
export async function router(_options: CommonOptions, context: VerbContext): Promise<number> {
  const { interrupted, hurried, env } = context;
  const settings = routerSettings(env);
  const log = (text: string): void => print(context, `${new Date().toISOString()} ${text}`);
  const watch = await kubeWatch(env, settings.namespace, log);
  await runRouter({ settings, watch, log, interrupted, hurried });
  return 0;
}
