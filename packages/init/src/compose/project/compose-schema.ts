/**
 * The parts of the Compose specification that `init` translates. Short and long syntaxes parse to one form. Every scalar
 * is a string. Other keys are kept, so that they can be listed.
 */
import * as z from 'zod';
import { splitCommand } from '../shell-words.ts';

const text = z.string();
const optional = text.optional();

/** A short syntax is a string, which stands for the map of the long one. */
function shortOr<Long extends z.ZodType>(expand: (short: string) => unknown, long: Long) {
  return z.preprocess((value) => (typeof value === 'string' ? expand(value) : value), long);
}

function listOr<Long extends z.ZodType>(entry: (item: string) => [string, unknown], long: Long) {
  return z.preprocess(
    (value) =>
      Array.isArray(value) && value.every((item) => typeof item === 'string')
        ? Object.fromEntries(value.map(entry))
        : value,
    long,
  );
}

/** A variable without a value comes from the shell or from `.env`. */
const variables = listOr(
  (item) => {
    const [name = '', value = null] = item.split(/=(.*)/s);
    return [name, value];
  },
  z.record(text, text.nullable()),
);

const texts = shortOr((one) => [one], z.array(text));
const words = shortOr(splitCommand, z.array(text));

const port = shortOr(
  (short) => {
    const [address = '', protocol] = short.split('/');
    const [target, published, ...host] = address.split(':').toReversed();
    return { target, published, host_ip: host.toReversed().join(':'), protocol };
  },
  z.object({ target: text, published: optional, host_ip: optional, protocol: optional, name: optional }),
);

const mount = shortOr(
  (short) => {
    const [source = '', target, mode = ''] = short.split(/(?<!^[A-Z](?=:\\)):/);
    if (target === undefined) return { target: source };
    const type = /^[\w][\w.-]*$/.test(source) ? 'volume' : 'bind';
    return { type, source, target, read_only: String(mode.split(',').includes('ro')) };
  },
  z.looseObject({ type: text.default('volume'), source: optional, target: text, read_only: optional }),
);

const grant = shortOr((source) => ({ source }), z.looseObject({ source: text, target: optional }));
const envFile = shortOr(
  (path) => ({ path }),
  z.looseObject({ path: text, required: optional, format: optional }),
);

const service = z
  .looseObject({
    image: text,
    extends: shortOr((name) => ({ service: name }), z.object({ service: text, file: optional })),
    networks: listOr((name) => [name, null], z.record(text, z.unknown())),
    volumes_from: z.array(text),
    build: shortOr(
      (context) => ({ context }),
      z.looseObject({ context: text, dockerfile: text, target: text, args: variables }).partial(),
    ),
    entrypoint: words,
    command: words,
    environment: variables,
    env_file: shortOr((path) => [path], z.array(envFile)),
    ports: z.array(port),
    expose: z.array(port),
    volumes: z.array(mount),
    secrets: z.array(grant),
    configs: z.array(grant),
    depends_on: listOr(
      (name) => [name, { condition: 'service_started' }],
      z.record(text, z.looseObject({ condition: optional })),
    ),
    links: z.array(text),
    healthcheck: z
      .looseObject({
        test: shortOr((line) => ['CMD-SHELL', line], z.array(text)),
        interval: text,
        timeout: text,
        retries: text,
        start_period: text,
        disable: text,
      })
      .partial(),
    user: text,
    working_dir: text,
    stop_signal: text,
    stop_grace_period: text,
    container_name: text,
    hostname: text,
    restart: text,
    profiles: z.array(text),
    scale: text,
    cpus: text,
    mem_limit: text,
    deploy: z.looseObject({}),
  })
  .partial();

const definitions = z.record(
  text,
  z.looseObject({ file: optional, content: optional, environment: optional }).nullable(),
);

const compose = z
  .looseObject({
    name: text,
    include: z.array(
      shortOr(
        (path) => ({ path }),
        z.object({ path: texts, project_directory: optional, env_file: texts.optional() }),
      ),
    ),
    services: z.record(text, service),
    volumes: definitions.nullable(),
    secrets: definitions.nullable(),
    configs: definitions.nullable(),
  })
  .partial();

export type Compose = z.output<typeof compose>;
export type ComposeService = z.output<typeof service>;
export type ComposeMount = z.output<typeof mount>;
export type ComposePort = z.output<typeof port>;

export const composeSchema: z.ZodType<Compose> = compose;

/** The keys of a service that are translated. */
export const SERVICE_KEYS: readonly string[] = Object.keys(service.shape);
