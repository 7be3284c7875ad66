/** Finds out what an image declares, without pulling it. As in Compose, a local image takes precedence over the registry's. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { messageOf, OperationError, UserError, valueAt } from '@holdfast/base';
import { parseImageConfig, type ImageConfig } from '@holdfast/init/build-context';
import { findBuilder, inspectCommand, type Builder } from './builder.ts';
import { findLogin } from './registry-login.ts';
import { imageDocument, parseRegistry } from './registry.ts';
import type { ToolContext } from './run-tool.ts';

type LookupContext = Omit<ToolContext, 'notify'>;

const LOOKUP_TIMEOUT_MS = 15_000;
const IMAGE =
  /^(?:(localhost|\w[\w-]*[.:][\w.:-]+)\/)?([a-z0-9][a-z0-9._/-]*)(?::([\w.-]+))?(?:@(\w+:\w+))?$/;

/** Applies Docker's defaults to an image's name. Returns undefined if it is not one. */
export function locateImage(image: string): { repository: string; reference: string } | undefined {
  const [, host = 'docker.io', path, tag = 'latest', digest] = IMAGE.exec(image) ?? [];
  if (path === undefined) return undefined;
  const owner = host === 'docker.io' && !path.includes('/') ? 'library/' : '';
  return { repository: `${host}/${owner}${path}`, reference: digest ?? tag };
}

/** The returned function gives an image's configuration, or the reason why it is unknown. */
export function imageLookup(context: LookupContext): (image: string) => Promise<ImageConfig | string> {
  const { env, interrupted } = context;
  let builder: Promise<Builder> | undefined;
  return async (image) => {
    const { repository, reference = '' } = locateImage(image) ?? {};
    if (repository === undefined) return 'this is not the name of an image';
    builder ??= findBuilder({ ...context, notify: () => undefined });
    const local = await builder.then((found) => localConfig(found, image, context)).catch(() => undefined);
    if (local !== undefined) return local;
    try {
      const registry = { ...parseRegistry(repository), login: await findLogin(repository, env), env };
      const signal = AbortSignal.any([interrupted, AbortSignal.timeout(LOOKUP_TIMEOUT_MS)]);
      return (
        parseImageConfig(valueAt(await imageDocument(registry, reference, signal), 'config')) ??
        'its registry has no configuration for Linux'
      );
    } catch (error) {
      return reasonOf(error);
    }
  };
}

/** The advice for a failed connection is about a flag that only `deploy` has. */
function reasonOf(error: unknown): string {
  if (!(error instanceof UserError || error instanceof OperationError)) throw error;
  return error.cause === undefined
    ? error.message
    : `its registry cannot be reached (${messageOf(error.cause).trim()})`;
}

async function localConfig(
  builder: Builder,
  image: string,
  { env, interrupted }: LookupContext,
): Promise<ImageConfig | undefined> {
  const [program = '', ...args] = inspectCommand(builder, image);
  const { stdout } = await promisify(execFile)(program, args, {
    env,
    signal: interrupted,
    timeout: LOOKUP_TIMEOUT_MS,
  });
  const found: unknown = JSON.parse(stdout);
  const config = valueAt(found, '0', 'Config') ?? valueAt(found, 'Docker', 'config');
  // Podman lists the health check beside the configuration.
  return parseImageConfig(config && { Healthcheck: valueAt(found, '0', 'Healthcheck'), ...config });
}
