/**
 * A router's state API, which the kubelet's probes, other routers, drain sidecars and the controller use. Everything
 * except the probes, the metrics and the report needs the application's internal token.
 */
import { Hono } from 'hono';
import { isSameSecret } from '@holdfast/base';
import { liveText, STALLED_TEXT } from '@holdfast/base/liveness';
import { METRICS_CONTENT_TYPE } from '@holdfast/base/metrics';
import type { Traffic } from '@holdfast/engine/watchers';
import type { RouterReport, TrafficTotals, VersionCounters } from '@holdfast/router/plan';
import {
  TOKEN_HEADER,
  type RoutedInstanceState,
  type RouterState,
} from '../../platform/routers/router-state.ts';

/** The queries behind the API. Each rejects while HAProxy does not respond. */
export interface RouterQueries {
  readonly isReady: boolean;
  readonly token: () => Promise<string>;
  readonly report: () => RouterReport;
  readonly totals: () => Promise<TrafficTotals>;
  state(): Promise<RouterState>;
  versions(): Promise<VersionCounters>;
  instance(service: string, name: string): Promise<RoutedInstanceState>;
  /** Releases an instance's users to other instances, and resolves when that is done. */
  releaseUsers(service: string, name: string): Promise<void>;
  /** Returns the instance that a user's sticky session points to. */
  pinOf(service: string, key: string): Promise<string | undefined>;
}

export interface RouterLoop {
  readonly progress: { readonly isStalled: boolean };
  /** The router restarts an HAProxy that hangs itself, so these do not fail its own probe. */
  readonly problems: readonly string[];
}

/** Returns the API as a Hono application, which can be tested without a port. */
export function stateApi(
  router: RouterQueries,
  traffic: () => Traffic,
  metrics: () => Promise<string>,
  loop: RouterLoop,
): Hono {
  const api = new Hono();
  api.get('/live', (c) =>
    loop.progress.isStalled ? c.text(STALLED_TEXT, 503) : c.text(liveText(loop.problems)),
  );
  api.get('/ready', (c) => (router.isReady ? c.text('ready\n') : c.text('not ready\n', 503)));
  api.get('/metrics', async (c) => c.body(await metrics(), 200, { 'content-type': METRICS_CONTENT_TYPE }));
  api.get('/report', (c) => c.json(router.report()));
  api.use(async (c, next) => {
    if (isSameSecret(c.req.header(TOKEN_HEADER) ?? '', await router.token())) return next();
    return c.json({ error: `the header ${TOKEN_HEADER} is missing or wrong` }, 401);
  });
  api.get('/state', async (c) => c.json(await router.state()));
  api.get('/instances/:service/:name', async (c) => {
    const { service, name } = c.req.param();
    return c.json(await router.instance(service, name));
  });
  api.post('/instances/:service/:name/release', async (c) => {
    const { service, name } = c.req.param();
    await router.releaseUsers(service, name);
    return c.json({ released: true });
  });
  api.get('/pins/:service', async (c) => {
    const key = c.req.query('key');
    if (key === undefined) return c.json({ error: 'a key is needed: ?key=…' }, 400);
    return c.json({ instance: (await router.pinOf(c.req.param('service'), key)) ?? null });
  });
  api.get('/versions', async (c) => c.json(await router.versions()));
  api.get('/totals', async (c) => c.json(await router.totals()));
  api.get('/traffic', (c) => c.json(traffic()));
  api.onError((error, c) => c.json({ error: error.message }, 503));
  return api;
}
