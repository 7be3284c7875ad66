/** Names the image of a service that Compose builds, and finds the command that runs it from the folder. Pure. */
import { defined } from '@holdfast/base';
import { shellWord } from '@holdfast/base/text';
import { unlessEmpty } from '@holdfast/spec/parse';
import { build as buildSchema } from '@holdfast/spec/schema';
import type { FolderFacts } from '../folder-facts.ts';
import { hasFile, recognise } from '../recognise.ts';
import type { ComposeService } from './project/compose-schema.ts';
import { dockerfileOf } from './image-config.ts';
import { hasPlaceholder, isSecretName, rewrite } from './project/placeholder.ts';
import { copiesOf } from './translate-code.ts';
import { withoutInlineSecrets } from './translate-environment.ts';
import { noteOtherKeys, type Keys, type KeptService, type ServiceContext } from './translation.ts';

type Build = NonNullable<ComposeService['build']>;

/** Services with the same `build` share the image of the first. */
export function imageOf(app: string, { service, services, note }: ServiceContext): string {
  const { image, build } = service.source;
  const first =
    services.find(({ source }) => JSON.stringify(source.build) === JSON.stringify(build)) ?? service;
  const name = image ?? first.source.image ?? `${app}-${first.name}:1`;
  if (hasPlaceholder(name))
    note('image', `${name} uses a variable that has no value in .env; replace "unset"`);
  return rewrite(name, String, () => 'unset');
}

/** Returns the `build` key. There is none without the Dockerfile, or if an argument must stay out of the file. */
export function buildOf(serviceContext: ServiceContext): Keys | undefined {
  const copy = copiesOf(serviceContext);
  const { build, image } = serviceContext.service.source;
  const base = build === undefined ? copy && { from: image } : dockerfileKeys(build, serviceContext);
  const keys = { ...base, ...defined({ copy }) };
  if (base !== undefined && buildSchema.safeParse(keys).success) return keys;
  if (copy !== undefined)
    serviceContext.note(
      'volumes',
      `without \`build\`, the image itself must copy the code to ${Object.keys(copy).join(', ')}`,
    );
  return undefined;
}

function dockerfileKeys(build: Build, { facts }: ServiceContext): Keys | undefined {
  if (!facts.dockerfiles.has(dockerfileOf(build))) return undefined;
  const { context = '.', dockerfile, target } = build;
  const args = argumentsOf(build);
  if (Object.entries(args).some(([name, value]) => isFromShell(name, value))) return undefined;
  return defined({ context, dockerfile, target, args: unlessEmpty(args) });
}

/** An argument without a value keeps the Dockerfile's default. */
function argumentsOf({ args = {} }: Build): Record<string, string> {
  return Object.fromEntries(
    Object.entries(args).flatMap(([name, value]) => (value === null ? [] : [[name, value]])),
  );
}

function isFromShell(name: string, value: string): boolean {
  return isSecretName(name) || hasPlaceholder(withoutInlineSecrets(value, name));
}

/** Returns nothing if the Dockerfile does not exist. */
export function buildCommand(image: string, build: Build, { facts, note }: ServiceContext): string[] {
  noteOtherKeys(build, ['context', 'dockerfile', 'target', 'args'], 'build', note);
  const { context = '.', dockerfile, target } = build;
  const args = argumentsOf(build);
  if (!facts.dockerfiles.has(dockerfileOf(build))) {
    note('build', `${dockerfileOf(build)} does not exist, so the image ${image} must come from elsewhere`);
    return [];
  }
  // Without a value, Docker takes an argument from the shell.
  const options = Object.entries(args).flatMap(([name, value]) => [
    '--build-arg',
    isFromShell(name, value) ? name : `${name}=${value}`,
  ]);
  if (dockerfile !== undefined) options.push('--file', dockerfileOf(build));
  if (target !== undefined) options.push('--target', target);
  return [['docker', 'build', '--tag', image, ...options, context].map(shellWord).join(' ')];
}

/**
 * Returns the command that starts a service on a machine, if it is built from this folder. A server's own command is
 * of no use, because it listens on a fixed port.
 */
export function runOf(
  { source, ports }: KeptService,
  isFront: boolean,
  folder: FolderFacts,
): string | undefined {
  const { build, entrypoint = [], command = [] } = source;
  if (build === undefined || !/^\.\/?$/.test(build.context ?? '.')) return undefined;
  if (ports.length === 0) return workerRun([...entrypoint, ...command], folder);
  return isFront ? serverRun(folder) : undefined;
}

function serverRun(folder: FolderFacts): string | undefined {
  const [only, ...others] = recognise(folder).services.filter(({ isWorker }) => isWorker !== true);
  return others.length === 0 ? only?.run : undefined;
}

/** Only an interpreter with a script from the folder, and with plain options, is sure to mean the same outside a container. */
function workerRun(
  [program = '', script = '', ...rest]: readonly string[],
  folder: FolderFacts,
): string | undefined {
  const isPlain = rest.every((word) => /^[\w=:,-]+$/.test(word) && !isSecretName(word.split('=')[0] ?? ''));
  const isRunnable = /^\w+$/.test(program) && hasFile(folder, script) && isPlain;
  return isRunnable ? [program, script, ...rest].map(shellWord).join(' ') : undefined;
}
