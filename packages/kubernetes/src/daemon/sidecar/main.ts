/** `holdfast sidecar` is the SQL proxy of one pod. In a stateful pod it also does the work of `holdfast drain`. */
import { createLogger, type DaemonContext } from '@holdfast/base';
import { drainSettings } from '../../platform/objects/drain-settings.ts';
import { sqlProxySettings } from '../../platform/objects/sql-proxy-settings.ts';
import { serveDrain } from '../drain/drain-server.ts';
import { serveSqlProxy } from './pod-proxy.ts';

/** Runs until it is signalled. Its settings come from the environment. */
export async function sidecar(context: DaemonContext): Promise<number> {
  const { env, interrupted } = context;
  const logger = createLogger(context);
  const proxy = sqlProxySettings(env);
  const drain = env['HOLDFAST_DRAIN'] === undefined ? undefined : drainSettings(env);
  // If one part fails, the other must not keep the process alive.
  const failed = new AbortController();
  const signal = AbortSignal.any([interrupted, failed.signal]);
  await Promise.all([
    serveSqlProxy(proxy, logger('sql-proxy'), signal),
    drain && serveDrain(drain, logger(), signal),
  ]).finally(() => failed.abort());
  return 0;
}
