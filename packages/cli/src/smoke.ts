/** `holdfast smoke` sends the file's smoke test requests and checks their responses. */
import { defined, EXIT_FAILED, UserError } from '@holdfast/base';
import { connect, type RouterAccess } from '@holdfast/client';
import { sendSmokeRequest, withDefaultHost, type SmokeResult } from '@holdfast/engine/status';
import { withBypass } from '@holdfast/router/config';
import { isWildcard } from '@holdfast/router/options';
import { publicHosts, type SmokeRequest } from '@holdfast/spec';
import { loadApp } from '@holdfast/spec/parse';
import { smoke as smokeSchema } from '@holdfast/spec/schema';
import { requireContextForNamespace } from './cluster-flags.ts';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';
import { painter } from './display/render-status.ts';
import { durationOf } from './duration-option.ts';

export interface SmokeOptions extends CommonOptions {
  /** The application's URL. The default is that of its router. */
  readonly url?: string;
  /** How long to retry while there is no response, such as `30s`. */
  readonly timeout: string;
  readonly environment?: string;
}

/** This variable holds requests as JSON, which replace those in the file. */
const REQUESTS = 'HOLDFAST_SMOKE';

/** @returns 0 when every response is as expected, 1 otherwise */
export async function smoke(options: SmokeOptions, context: CommandContext): Promise<number> {
  requireContextForNamespace(options);
  const timeoutMs = durationOf('--timeout', options.timeout);
  const requests = await requestsOf(options, context);
  await using router = await routerOf(options, context);
  const { url, forwardsTo, bypass } = router;
  const limit = AbortSignal.timeout(timeoutMs);
  const site = await siteOf(url, options, context);
  const signal = AbortSignal.any([limit, context.interrupted]);
  const results: SmokeResult[] = [];
  for (const request of requests) {
    const result = await sendSmokeRequest(
      url,
      withBypass(withDefaultHost(request, forwardsTo), bypass),
      signal,
      site,
    );
    results.push(result);
    if (options.json !== true) print(context, rendered(result, context));
  }
  if (options.json === true) printJson(context, results);
  return results.every(({ ok }) => ok) ? 0 : EXIT_FAILED;
}

async function requestsOf(
  options: CommonOptions,
  { env, cwd }: CommandContext,
): Promise<readonly SmokeRequest[]> {
  const text = env[REQUESTS];
  const requests =
    text === undefined ? (await loadApp(options.app, cwd, options.values)).app.smoke : parsed(text);
  if (requests.length > 0) return requests;
  throw new UserError('the file has no `smoke` requests: write some, such as smoke: [{ path: / }]');
}

function parsed(text: string): SmokeRequest[] {
  try {
    return smokeSchema
      .parse(JSON.parse(text))
      .map(({ body, ...request }) => ({ ...request, ...defined({ body }) }));
  } catch (cause) {
    throw new UserError(`${REQUESTS} is not a list of requests like the file's \`smoke\``, { cause });
  }
}

/** Smoke requests are the team's, so they get past the maintenance page. */
async function routerOf(
  { url, ...options }: SmokeOptions,
  context: CommandContext,
): Promise<RouterAccess & { readonly bypass?: string | undefined }> {
  if (url === undefined) {
    const client = await connect(targetOf(options, context));
    const bypass = (await client.status())?.maintenance?.bypass;
    return Object.assign(await client.router(), { bypass });
  }
  // An environment also has values files, which may change the requests.
  if (options.context !== undefined && options.environment === undefined)
    throw new UserError('--url and --context both say where the application is; give only one');
  if (URL.canParse(url) && /^https?:/.test(url))
    return { url, [Symbol.asyncDispose]: () => Promise.resolve() };
  throw new UserError(`--url is a URL such as http://127.0.0.1:8080, not "${url}"`);
}

/** The status of a machine shows the router's address, which no public certificate covers. */
async function siteOf(
  url: string,
  options: SmokeOptions,
  { cwd }: CommandContext,
): Promise<string | undefined> {
  if (options.url !== undefined || !/^https:\/\/(localhost|[\d.]+|\[.*\]):/.test(url)) return undefined;
  const { app } = await loadApp(options.app, cwd);
  return app.router.tls?.acme?.hosts[0] ?? publicHosts(app).find((host) => !isWildcard(host));
}

function rendered({ ok, method, path, found, expected }: SmokeResult, { stdout }: CommandContext): string {
  const paint = painter(stdout);
  const mark = ok ? paint('green', '✔') : paint('red', '✘');
  return `${mark} ${method} ${path}  ${found}${ok ? '' : `, expected ${expected}`}`;
}
