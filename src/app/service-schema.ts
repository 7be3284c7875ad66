/** The schema of one service: how it is started, asked, counted, and who its users are. */
import { z } from 'zod';
import { resources } from './resources-schema.ts';
import {
  duration,
  durationWithin,
  group,
  headerName,
  httpPath,
  imageName,
  label,
  mapOf,
  percent,
  plainName,
  text,
  variableName,
  wholeNumber,
} from './schema-terms.ts';
import { envSource } from './value-source.ts';

/** The variables that Holdfast gives to each instance; a file cannot set them. */
export const GIVEN_VARIABLES: readonly string[] = ['PORT', 'HOST', 'DATABASE_URL', 'INSTANCE', 'ROUTER_URL'];

/** Parts of every application: their objects on a cluster are called APP-PART, as those of services are. */
export const PART_NAMES: readonly string[] = ['database', 'migrator', 'router', 'routers'];

/** The longest duration: timers of Node and of HAProxy hold a little more than 24 days. */
const LONGEST = '576h';

const headerValue = text('text of one line, such as shop.example', {
  pattern: /^[\x21-\x7e]([\x20-\x7e]*[\x21-\x7e])?$/,
  longest: 1_000,
}).describe('The value of the header.');

const health = group('ready, live, start, timeout, headers', {
  ready: httpPath.default('/ready').describe('The path that answers 2xx when an instance can take users.'),
  live: httpPath.optional().describe('The path that answers 2xx while an instance is alive.'),
  start: duration('1s', '1h', '30s').describe('How long an instance may take until it is ready.'),
  timeout: durationWithin('1s', '1m', '5s')
    .optional()
    .describe('How long one answer may take; 2s, and on a cluster 5s once it has been ready.'),
  headers: mapOf(headerName, headerValue, {
    error: 'a map from a request header to its value, such as Host: shop.example',
    most: 10,
  })
    .optional()
    .describe(
      'What these questions carry, for a service that answers only under its own name or only to HTTPS.',
    ),
});

const ONE_KEY = 'exactly one of header, cookie, query, path; assign only beside cookie';

function hasOneKey({ assign, ...keys }: Readonly<Record<string, unknown>>): boolean {
  return Object.keys(keys).length === 1 && (assign === undefined || 'cookie' in keys);
}

const key = z
  .strictObject(
    {
      header: headerName.toLowerCase().optional().describe('The request header that names the user.'),
      cookie: plainName('cookie').optional().describe('The cookie that names the user.'),
      assign: z
        .boolean({ error: 'true or false' })
        .optional()
        .describe('Whether the router gives the cookie, at random, to users without it.'),
      query: plainName('parameter').optional().describe('The parameter behind the ? that names the user.'),
      path: wholeNumber(1, 20)
        .optional()
        .describe('The segment of the whole path that names the user: 2 is ann in /users/ann/orders.'),
    },
    { error: `a map with ${ONE_KEY}` },
  )
  .refine(hasOneKey, { error: ONE_KEY })
  .meta({
    description: 'What names the user in a request.',
    oneOf: [
      ...['header', 'query', 'path'].map((name) => ({ required: [name], not: { required: ['assign'] } })),
      { required: ['cookie'] },
    ],
  });

const stateful = group('key, table, idle, drain, warmup, handoff', {
  key,
  table: z
    .enum(['steady', 'maglev', 'ring', 'rendezvous'], { error: 'steady, maglev, ring or rendezvous' })
    .default('steady')
    .describe('How users are assigned to instances.'),
  idle: duration('1s', LONGEST, '15m').describe('How long a session lives unused.'),
  drain: duration('0s', LONGEST, '10m').describe('How long a leaving instance may keep its users.'),
  warmup: duration('0s', LONGEST, '0s').describe(
    'How long a new instance takes until it has its full share of new users; with steady, without handoff.',
  ),
  handoff: z
    .boolean({ error: 'true or false' })
    .default(false)
    .describe(
      'Whether the service speaks the hand-over protocol, so that sessions move and survive a crash.',
    ),
});

const instances = group('min, max, cpu, memory, sessions, requests', {
  min: wholeNumber(1, 100).default(2).describe('The least number of instances.'),
  max: wholeNumber(1, 100)
    .optional()
    .describe('The greatest number of instances; 10, or min if that is more.'),
  cpu: percent('70%')
    .optional()
    .describe('The share of resources.cpu above which there are more; on a machine, of a processor.'),
  memory: percent('80%')
    .optional()
    .describe('On a cluster: the share of resources.memory (256Mi without it) above which there are more.'),
  sessions: wholeNumber(1, 1_000_000)
    .optional()
    .describe('The users with a session that one instance is to have; above that there are more.'),
  requests: wholeNumber(1, 1_000_000)
    .optional()
    .describe('The requests a second that one instance is to have; above that there are more.'),
});

const variables = mapOf(
  variableName.refine((name) => !GIVEN_VARIABLES.includes(name), {
    error: `a name other than ${GIVEN_VARIABLES.join(', ')}, which Holdfast itself gives to each instance`,
  }),
  envSource,
  { error: 'a map from a variable to the source of its value, such as LOG_LEVEL: { value: info }' },
);

const HOW_IT_STARTS = 'run, how a machine starts it, or image, what a cluster starts it from';

export type KeyInFile = z.output<typeof key>;

export const service = group('run, image and more', {
  run: text('the command that starts one instance', { pattern: /\S/ })
    .optional()
    .describe(
      'The command that starts one instance on a machine, where the file is; it listens on HOST and PORT.',
    ),
  image: imageName.optional().describe('The image that an instance is started from on a cluster.'),
  env: variables.prefault({}).describe('The environment variables of an instance.'),
  port: z
    .enum(['none'], { error: 'none, for a worker that listens to nobody; other services get theirs in PORT' })
    .optional()
    .describe('none for a worker, which listens to nobody and is asked nothing.'),
  health: health.prefault({}).describe('How an instance is asked whether it can take users.'),
  stateful: stateful.optional().describe('For a service that keeps the sessions of its users in memory.'),
  changesSchema: z
    .boolean({ error: 'true or false' })
    .default(false)
    .describe('Whether the service may change the schema of the database itself.'),
  databaseVariables: z
    .enum(['all', 'url'], { error: 'all or url' })
    .optional()
    .describe('url leaves DATABASE_HOST, _PORT, _USER, _PASSWORD and _NAME unset; all without it.'),
  resources: resources.optional().describe('What one instance takes of a node of the cluster.'),
  instances: instances.prefault({}).describe('How many instances run.'),
  stop: duration('0s', '1h', '10s').describe('How long an instance may take to end after SIGTERM.'),
})
  .refine(({ run, image }) => run !== undefined || image !== undefined, { error: HOW_IT_STARTS })
  .meta({ description: 'One service.', anyOf: [{ required: ['run'] }, { required: ['image'] }] });

export const serviceName = label.refine((name) => !PART_NAMES.includes(name), {
  error: `a name other than ${PART_NAMES.join(', ')}, which are parts of every application`,
});
