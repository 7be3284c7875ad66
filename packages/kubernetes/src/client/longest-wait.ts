import { orUndefined, UserError } from '@holdfast/base';
import { longestRelease } from '@holdfast/engine/status';
import type { App } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';

/** For what the file sets no limit: the database, migrations, routers, and waiting for nodes and images. */
const MARGIN_SECONDS = 900;
/** Helm must outlast the Job that waits, or it would give up without a reason. */
const HELM_MARGIN_SECONDS = 60;

/** Returns how long an App may take to become ready, in seconds of whole minutes. A release that fails ends much earlier. Pure. */
export function longestWait(app: App): number {
  return MARGIN_SECONDS + 60 * Math.ceil(longestRelease(app) / 60_000);
}

/** Like `longestWait`, for an App's spec. The controller reports an invalid one, which takes no time. */
export function longestWaitOfSpec(spec: unknown): number {
  const app = orUndefined(() => appFromData(spec), UserError);
  return app === undefined ? MARGIN_SECONDS : longestWait(app);
}

/** Returns Helm's `--timeout` for a chart that waits this many seconds. */
export function helmTimeout(waitSeconds: number): string {
  return `${Math.ceil((waitSeconds + HELM_MARGIN_SECONDS) / 60)}m`;
}
