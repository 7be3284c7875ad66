/** The schema of one service. */
import * as z from 'zod';
import { databaseNames } from './database-schema.ts';
import { placementShape } from './placement-schema.ts';
import { processShape } from './process-schema.ts';
import { resources } from './resources-schema.ts';
import {
  containerVariableName,
  duration,
  durationWithin,
  group,
  headerName,
  hostNames,
  httpPath,
  imageName,
  kubernetesMap,
  label,
  listOf,
  mapOf,
  percent,
  plainName,
  shellCommand,
  text,
  trueOrFalse,
  variableName,
  wholeNumber,
  absolutePath,
  objectName,
  size,
} from './schema-terms.ts';
import { envFrom, envSource, files } from './value-source.ts';

const volumeName = text('a name of at most 20 lower-case letters, digits and -, beginning with a letter', {
  pattern: /^[a-z]([-a-z0-9]*[a-z0-9])?$/,
  longest: 20,
});

const volume = group('path, size and more', {
  path: absolutePath.describe('Where the volume is mounted in the container.'),
  size: size('1Mi', '65536Gi', '1Gi').describe('The size on Kubernetes, which can grow but not shrink.'),
  perInstance: trueOrFalse
    .default(false)
    .describe('Whether each instance has its own volume, instead of sharing one.'),
  storageClass: objectName('the name of a storage class')
    .optional()
    .describe("The storage class on Kubernetes, by default the cluster's."),
  backup: trueOrFalse.default(true).describe('Whether backups include the volume.'),
}).describe('One volume. Services that use the same name share it.');

const volumes = mapOf(volumeName, volume, {
  error: 'a map such as uploads: { path: /var/www/uploads, size: 10Gi }',
  most: 10,
});

/** The variables that Holdfast sets for each instance, which the file cannot override. */
export const RESERVED_VARIABLES: readonly string[] = ['PORT', 'HOST', 'INSTANCE', 'ROUTER_URL'];

/** The names of Holdfast's own components. Services cannot use them, because both become objects named APP-NAME. */
export const COMPONENT_NAMES: readonly string[] = ['database', 'migrator', 'router', 'routers'];

/** The longest duration. The timers of Node and HAProxy overflow after a little more than 24 days. */
const LONGEST = '576h';

const headerValue = text('text of one line, such as shop.example', {
  pattern: /^[\x21-\x7e]([\x20-\x7e]*[\x21-\x7e])?$/,
  longest: 1_000,
}).describe('The value of the header.');

const health = group('ready, live, port, tcp, command, start, timeout, headers', {
  ready: httpPath.default('/ready').describe('The path of the readiness probe, which must return 2xx.'),
  live: httpPath.optional().describe('The path of the liveness probe, which must return 2xx.'),
  port: wholeNumber(1, 65_535)
    .optional()
    .describe(
      'The port of the probes, by default the main one. If `ports` lacks it, it is added as `health`.',
    ),
  tcp: trueOrFalse.optional().describe('Whether an instance is ready once its port accepts connections.'),
  command: shellCommand.optional().describe('A command that exits with 0 while the instance is ready.'),
  start: durationWithin('1s', '1h', '30s')
    .optional()
    .describe(
      'How long an instance may take to become ready, by default 30s, or longer on an overloaded machine.',
    ),
  timeout: durationWithin('1s', '1m', '5s')
    .optional()
    .describe('The timeout of one probe, by default 2s, or 5s on Kubernetes after startup.'),
  headers: mapOf(headerName, headerValue, {
    error: 'a map from a request header to its value, such as Host: shop.example',
    most: 10,
  })
    .optional()
    .describe('The request headers of the probes, for a service that requires its own host name or HTTPS.'),
});

const ONE_KEY = 'exactly one of header, cookie, query, path, address; assign only beside cookie';

function hasOneKey({ assign, ...keys }: Readonly<Record<string, unknown>>): boolean {
  return Object.keys(keys).length === 1 && (assign === undefined || 'cookie' in keys);
}

const key = z
  .strictObject(
    {
      header: headerName.toLowerCase().optional().describe('The request header that identifies the user.'),
      cookie: plainName('cookie').optional().describe('The cookie that identifies the user.'),
      assign: z
        .boolean({ error: 'true or false' })
        .optional()
        .describe('Whether the router assigns a random cookie to users without one.'),
      query: plainName('parameter').optional().describe('The query parameter that identifies the user.'),
      path: wholeNumber(1, 20)
        .optional()
        .describe('The path segment that identifies the user, such as 2 for ann in /users/ann/orders.'),
      address: z
        .literal(true, { error: 'true' })
        .optional()
        .describe("With true, the client's IP address identifies the user, for clients without cookies."),
    },
    { error: `a map with ${ONE_KEY}` },
  )
  .refine(hasOneKey, { error: ONE_KEY })
  .meta({
    description: 'The part of a request that identifies the user.',
    oneOf: [
      ...['header', 'query', 'path', 'address'].map((name) => ({
        required: [name],
        not: { required: ['assign'] },
      })),
      { required: ['cookie'] },
    ],
  });

const stateful = group('key, affinity, table, idle, drain, warmup, nodeTimeout, handoff', {
  key,
  affinity: z
    .enum(['strict', 'preferred'], { error: 'strict or preferred' })
    .default('strict')
    .describe(
      'With preferred, a user whose instance is not ready gets another, which must share its sessions.',
    ),
  table: z
    .enum(['steady', 'maglev', 'ring', 'rendezvous'], { error: 'steady, maglev, ring or rendezvous' })
    .default('steady')
    .describe('The algorithm that assigns users to instances.'),
  idle: duration('1s', LONGEST, '15m').describe('How long an unused session lives.'),
  drain: duration('0s', LONGEST, '10m').describe('How long a draining instance may keep its users.'),
  warmup: duration('0s', LONGEST, '0s').describe(
    'How long a new instance takes to reach its full share of new users (only for steady without handoff).',
  ),
  nodeTimeout: duration('0s', LONGEST, '10s').describe(
    'The least time for which a silent node keeps its instances, on Kubernetes.',
  ),
  handoff: z
    .boolean({ error: 'true or false' })
    .default(false)
    .describe(
      'Whether the service implements session handoff, so that sessions survive releases and crashes.',
    ),
});

const instances = group('min, max, cpu, memory, sessions, requests', {
  min: wholeNumber(1, 100).default(2).describe('The minimum number of instances.'),
  max: wholeNumber(1, 100)
    .optional()
    .describe('The maximum number of instances, by default the larger of 10 and min.'),
  cpu: percent('70%')
    .optional()
    .describe('The autoscaling target as a share of resources.cpu, or of one CPU on a machine.'),
  memory: percent('80%')
    .optional()
    .describe('The autoscaling target on Kubernetes as a share of resources.memory (by default 256Mi).'),
  sessions: wholeNumber(1, 1_000_000).optional().describe('The autoscaling target in sessions per instance.'),
  requests: wholeNumber(1, 1_000_000)
    .optional()
    .describe('The autoscaling target in requests per second per instance.'),
});

const shares = listOf(wholeNumber(0, 99).describe('A percentage of the users.'), '[10, 50]', 10);

const rollout = group('steps, hold, pauseAt, lowTraffic, userHeader', {
  steps: shares
    .min(1, { error: 'at least one step, such as [10, 50]' })
    .prefault([10, 50])
    .describe('The percentages of users that get the new version before all do, in ascending order.'),
  hold: duration('1s', '24h', '2m').describe('How long the versions are compared in each step.'),
  pauseAt: shares.prefault([]).describe('The steps that wait for `holdfast rollout promote`.'),
  lowTraffic: z
    .enum(['continue', 'wait', 'abort'], { error: 'continue, wait or abort' })
    .default('continue')
    .describe(
      'What a step does if the new version got too few requests to be judged, and did no worse on them.',
    ),
  userHeader: headerName
    .toLowerCase()
    .optional()
    .describe(
      'The header that keeps a user of a stateless service on one version, for clients without cookies.',
    ),
});

const variables = mapOf(
  containerVariableName.refine((name) => !RESERVED_VARIABLES.includes(name), {
    error: `a name other than ${RESERVED_VARIABLES.join(', ')}, which Holdfast sets for each instance`,
  }),
  envSource,
  { error: 'a map from a variable to the source of its value, such as LOG_LEVEL: { value: info }' },
);

const buildPath = text('a path such as ./web', { pattern: /^[^\n]+$/, longest: 1_000 });

const copiedFolder = group('folder, owner, except', {
  folder: buildPath.describe('The folder, relative to this file. Its `.dockerignore` applies.'),
  owner: text('a user, or user:group, such as www-data', { pattern: /^\w[\w-]*(:\w[\w-]*)?$/, longest: 100 })
    .optional()
    .describe('The owner of the files in the image, by default root.'),
  except: listOf(buildPath.describe('A path inside the folder.'), '[node_modules]', 20)
    .optional()
    .describe('What is not copied.'),
}).describe('One folder of the project.');

export const build = group('context, dockerfile, target, args, from, copy', {
  context: buildPath.default('.').describe('The folder that the image is built from, relative to this file.'),
  dockerfile: buildPath
    .optional()
    .describe('The Dockerfile, relative to the context. By default Dockerfile or Containerfile.'),
  target: text('the name of a stage, such as production', { pattern: /^\w[\w.-]*$/, longest: 200 })
    .optional()
    .describe('The stage to build, by default the last.'),
  args: mapOf(variableName, text('text, such as "24"', {}).describe('The value of the argument.'), {
    error: 'a map from a build argument to its value, such as NODE_VERSION: "24"',
  })
    .optional()
    .describe('The build arguments. They are visible in the image, so they must not be secrets.'),
  from: imageName.optional().describe('An existing image to start from, instead of a Dockerfile.'),
  copy: mapOf(absolutePath, copiedFolder, {
    error: 'a map from a path in the image to its source, such as /var/www/html: { folder: ./src }',
    most: 20,
  })
    .optional()
    .describe('Folders that are added to the image last, by their path in it.'),
}).refine(
  ({ from, dockerfile, target, args }) => from === undefined || (dockerfile ?? target ?? args) === undefined,
  {
    error: 'either from, or dockerfile, target and args',
  },
);

const HOW_IT_STARTS = 'run (the command on a machine) or image (for Kubernetes)';

export type KeyInFile = z.output<typeof key>;

export const service = group('run, image and more', {
  image: imageName.optional().describe('The container image on Kubernetes.'),
  build: build
    .optional()
    .describe('How `holdfast deploy` builds the image for Kubernetes. The result replaces `image`.'),
  ...processShape,
  env: variables.prefault({}).describe('The environment variables of an instance.'),
  envFrom: envFrom
    .optional()
    .describe('Whole sets of variables. A later set overrides an earlier one, and `env` overrides all.'),
  files: files.optional().describe('Read-only configuration files, by their path in the container.'),
  volumes: volumes.optional().describe('Folders that outlive instances and releases, by name.'),
  dependsOn: listOf(label.describe('The name of a service.'), '[cache]', 20)
    .optional()
    .describe('The services that must be ready before an instance starts. It gets their addresses.'),
  hostNames: hostNames
    .optional()
    .describe("The names under which the App's pods reach it on Kubernetes, such as the one in their code."),
  health: health.prefault({}).describe('The health checks.'),
  stateful: stateful
    .optional()
    .describe('Enables sticky sessions, for a service that keeps sessions in memory.'),
  rollout: rollout
    .optional()
    .describe(
      'Enables canary releases: a new version gets its users in steps, and is rolled back if it is worse.',
    ),
  databaseAccount: trueOrFalse
    .optional()
    .describe('With false, the service gets no database account and no DATABASE_ variables.'),
  databases: databaseNames
    .optional()
    .describe('The databases that it reaches, by default the main one. The first is in DATABASE_URL.'),
  databaseProxy: trueOrFalse
    .optional()
    .describe(
      'With false, the service gets no SQL proxy, and a change of the primary closes its connections.',
    ),
  spreadReads: trueOrFalse
    .optional()
    .describe('Whether replicas answer its plain reads at DATABASE_URL, with no stale answer.'),
  ledgerAccess: z
    .enum(['none', 'append', 'erase'], { error: 'none, append or erase' })
    .optional()
    .describe(
      'What LEDGER_URL allows besides reading. The default is append, or none without a database account.',
    ),
  changesSchema: z
    .boolean({ error: 'true or false' })
    .default(false)
    .describe(
      'Whether the service may change the schema itself. That gives it every table, also those of the ledger.',
    ),
  databaseVariables: z
    .enum(['all', 'url', 'none'], { error: 'all, url or none' })
    .optional()
    .describe(
      'Whether to set the URLs and their parts such as DATABASE_HOST (the default), only URLs, or none.',
    ),
  resources: resources.optional().describe('The Kubernetes resources of each instance.'),
  instances: instances.prefault({}).describe('The number of instances, and the autoscaling targets.'),
  stop: duration('0s', '1h', '10s').describe('How long an instance may take to exit after its stop signal.'),
  ...placementShape,
  podPatch: kubernetesMap('a part of a pod, such as spec: { containers: [...] }')
    .optional()
    .describe('A strategic merge patch for the pod, for whatever has no key of its own.'),
})
  .refine(({ run, command, image, build }) => (run ?? command ?? image ?? build) !== undefined, {
    error: HOW_IT_STARTS,
  })
  .meta({
    description: 'One service.',
    anyOf: ['run', 'command', 'image', 'build'].map((name) => ({ required: [name] })),
  });

export const serviceName = label.refine((name) => !COMPONENT_NAMES.includes(name), {
  error: `a name other than ${COMPONENT_NAMES.join(', ')}, which are reserved for components of Holdfast`,
});
