/** Resolves the values of a service's `env`, and provides the base environment of all instances. */
import { delimiter, dirname, join } from 'node:path';
import { readFile } from 'node:fs/promises';
import { errorCode, UserError } from '@holdfast/base';
import { isMissing } from '@holdfast/base/files';
import type { App, Service, ValueSource } from '@holdfast/spec';
import { generatedSecret, userSecret, valueInFile } from '../state/secret-store.ts';
import type { StateFolder } from '../state/state-folder.ts';

export interface MachineContext {
  readonly state: StateFolder;
  /** The folder of `holdfast.yaml`. */
  readonly folder: string;
  /** The environment in which `up` was run. */
  readonly shell: Readonly<Record<string, string | undefined>>;
}

/** The longest value, in bytes. Linux limits a variable including its name to 128 KiB (MAX_ARG_STRLEN). */
const MAX_VALUE_BYTES = 120_000;

type Environment = Readonly<Record<string, string>>;

/**
 * Resolves a service's `env`.
 * @throws UserError for a value that is not available
 */
export async function resolveEnvironment(
  app: App,
  service: Service,
  context: MachineContext,
): Promise<Environment> {
  const entries = Object.entries(service.env).map(async ([name, source]): Promise<[string, string]> => [
    name,
    environmentValue(await resolveValue(source, { name, service, app, context }), service.name, name),
  ]);
  return Object.fromEntries(await Promise.all(entries));
}

/** Rejects a value that the operating system would not accept, without printing it. */
function environmentValue(value: string, service: string, name: string): string {
  const where = `services.${service}.env.${name}`;
  if (value.includes('\0'))
    throw new UserError(
      `${where}: the value contains a zero byte, which an environment variable cannot hold`,
    );
  if (Buffer.byteLength(value) <= MAX_VALUE_BYTES) return value;
  throw new UserError(
    `${where}: the value has more than ${MAX_VALUE_BYTES} bytes; let the service read a file instead`,
  );
}

interface VariableLocation {
  readonly name: string;
  readonly service: Service;
  readonly app: App;
  readonly context: MachineContext;
}

async function resolveValue(source: ValueSource, location: VariableLocation): Promise<string> {
  const where = `services.${location.service.name}.env.${location.name}`;
  if (source.kind === 'generate')
    return generatedSecret(location.context.state, `${location.service.name}/${location.name}`, source.bytes);
  if (source.kind === 'service') {
    const other = location.app.services.find((service) => service.name === source.service);
    const value = other?.env[source.key];
    if (other === undefined || value === undefined)
      throw new UserError(`${where}: the service "${source.service}" has no ${source.key}`);
    return resolveValue(value, { ...location, name: source.key, service: other });
  }
  return resolveSource(source, where, location.context);
}

/** Resolves a value that does not depend on a service. `where` is its key in the file, for error messages. */
export async function resolveSource(
  source: Exclude<ValueSource, { kind: 'generate' | 'service' }>,
  where: string,
  context: MachineContext,
): Promise<string> {
  switch (source.kind) {
    case 'value':
      return source.value;
    case 'from': {
      const value = context.shell[source.variable];
      if (value === undefined)
        throw new UserError(
          `${where}: the variable ${source.variable} is not set in this shell; set it and try again`,
        );
      return value;
    }
    case 'file':
      return fileValue(join(context.folder, source.path), where);
    case 'secret':
      return userSecret(context.state, source.secret, source.key);
    case 'configMap':
      return userSecret(context.state, source.configMap, source.key);
    // It is expanded once the other variables are known.
    case 'template':
      return source.template;
  }
}

async function fileValue(path: string, where: string): Promise<string> {
  const content = await readFile(path).catch((error: unknown) => {
    const code = errorCode(error) ?? 'unknown';
    const words = isMissing(error) ? `there is no file ${path}` : `${path} can't be read (${code})`;
    throw new UserError(`${where}: ${words}`, { cause: error });
  });
  return valueInFile(content, `${where}: ${path}`);
}

/**
 * Returns the variables that every instance inherits from the shell: enough to run programs, and nothing that could be
 * a secret of the user's session. `node_modules/.bin` in this folder and its parents comes first in PATH. Node.js
 * programs get a compile cache, which halves the CPU time of a start and leaves more for the instances that are
 * serving.
 */
export function baseEnvironment({ state, folder, shell }: MachineContext): Environment {
  const passed = [
    'HOME',
    'USER',
    'LOGNAME',
    'SHELL',
    'LANG',
    'LC_ALL',
    'TZ',
    'TMPDIR',
    'NODE_ENV',
    'NODE_OPTIONS',
  ];
  const kept = passed.flatMap((name) => (shell[name] === undefined ? [] : [[name, shell[name]] as const]));
  const path = [
    ...localPrograms(folder),
    ...(shell['PATH'] ?? '/usr/local/bin:/usr/bin:/bin').split(delimiter),
  ];
  return {
    ...Object.fromEntries(kept),
    PATH: [...new Set(path)].join(delimiter),
    NODE_COMPILE_CACHE: state.compiled,
  };
}

function localPrograms(folder: string): string[] {
  const here = join(folder, 'node_modules', '.bin');
  const above = dirname(folder);
  return above === folder ? [here] : [here, ...localPrograms(above)];
}
