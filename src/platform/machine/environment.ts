/** The environment of each service's instances: what the file says, resolved, and what Holdfast gives. */
import { delimiter, dirname, join } from 'node:path';
import { readFile } from 'node:fs/promises';
import { errorCode, UserError } from '../../base/errors.ts';
import type { App, Service, ValueSource } from '../../app/model.ts';
import { isMissing } from '../../base/files.ts';
import { generatedSecret, userSecret, valueInFile } from './secret-store.ts';
import type { StateFolder } from './state-folder.ts';

export interface Surroundings {
  readonly state: StateFolder;
  /** The folder of `holdfast.yaml`. */
  readonly folder: string;
  /** The environment that `up` was called in. */
  readonly shell: Readonly<Record<string, string | undefined>>;
}

/** Linux takes 128 KiB for a variable with its name (MAX_ARG_STRLEN); bytes. */
const LONGEST_VALUE = 120_000;

type Environment = Readonly<Record<string, string>>;

/** What a service's `env` comes to. @throws UserError for a value that can't be had. */
export async function resolveEnvironment(
  app: App,
  service: Service,
  around: Surroundings,
): Promise<Environment> {
  const entries = Object.entries(service.env).map(async ([name, source]): Promise<[string, string]> => [
    name,
    environmentValue(await resolveValue(source, { name, service, app, around }), service.name, name),
  ]);
  return Object.fromEntries(await Promise.all(entries));
}

/** What the system does not take as a variable's value is refused without showing it. */
function environmentValue(value: string, service: string, name: string): string {
  const where = `services.${service}.env.${name}`;
  if (value.includes('\0'))
    throw new UserError(`${where}: the value has a zero byte, which no variable can have`);
  if (Buffer.byteLength(value) <= LONGEST_VALUE) return value;
  throw new UserError(
    `${where}: the value has more than ${LONGEST_VALUE} bytes; let the service read a file instead`,
  );
}

interface Place {
  readonly name: string;
  readonly service: Service;
  readonly app: App;
  readonly around: Surroundings;
}

async function resolveValue(source: ValueSource, place: Place): Promise<string> {
  const where = `services.${place.service.name}.env.${place.name}`;
  if (source.kind === 'generate')
    return generatedSecret(place.around.state, `${place.service.name}/${place.name}`, source.bytes);
  if (source.kind === 'service') {
    const other = place.app.services.find((service) => service.name === source.service);
    const value = other?.env[source.key];
    if (other === undefined || value === undefined)
      throw new UserError(`${where}: the service "${source.service}" has no ${source.key}`);
    return resolveValue(value, { ...place, name: source.key, service: other });
  }
  return resolveSource(source, where, place.around);
}

/** A value that depends on no service. `where` names the place in the file for errors. */
export async function resolveSource(
  source: Exclude<ValueSource, { kind: 'generate' | 'service' }>,
  where: string,
  around: Surroundings,
): Promise<string> {
  switch (source.kind) {
    case 'value':
      return source.value;
    case 'from': {
      const value = around.shell[source.variable];
      if (value === undefined)
        throw new UserError(
          `${where}: the variable ${source.variable} is not set in this shell; set it and try again`,
        );
      return value;
    }
    case 'file':
      return fileValue(join(around.folder, source.path), where);
    case 'secret':
      return userSecret(around.state, source.secret, source.key);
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
 * The shell's variables that every instance gets: enough to run programs, and nothing that might be a
 * secret of the user's session. Local programs (`node_modules/.bin` here and above) are found first.
 * What runs on Node compiles its code once, not at every start: that is half of the processor's time for a
 * start, of which those who serve meanwhile have the more.
 */
export function baseEnvironment({ state, folder, shell }: Surroundings): Environment {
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
