/** The keys of a service that say how its process is started and stopped, and where it listens. */
import * as z from 'zod';
import {
  filePath,
  group,
  listOf,
  mapOf,
  shellCommand,
  text,
  trueOrFalse,
  wholeNumber,
} from './schema-terms.ts';

const PORT = 'a port from 1 to 65535, or none for a worker';
const USER = 'a numeric user such as 33, or "33:33" with its group; Kubernetes cannot look up names';

const STOP_SIGNALS = ['SIGTERM', 'SIGINT', 'SIGQUIT', 'SIGHUP', 'SIGUSR1', 'SIGUSR2', 'SIGWINCH'] as const;

/** Holdfast gives these names to the main port and to its own. */
const RESERVED_PORT_NAMES: readonly string[] = ['http', 'tcp', 'sessions', 'drain'];

const portName = text('a name of at most 15 lower-case letters, digits and -, beginning with a letter', {
  pattern: /^[a-z](-?[a-z0-9])*$/,
  longest: 15,
}).refine((name) => !RESERVED_PORT_NAMES.includes(name), {
  error: `a name other than ${RESERVED_PORT_NAMES.join(', ')}`,
});

const namedPort = group('port, publish', {
  port: wholeNumber(1, 65_535).describe("The container's port. On a machine, each instance gets a free one."),
  publish: wholeNumber(1, 65_535)
    .optional()
    .describe("The port on which users reach it, beside the router's."),
}).describe('One TCP port.');

export const processShape = {
  run: text('the command that starts one instance', { pattern: /\S/ })
    .optional()
    .describe('The shell command that starts one instance on a machine, which must listen on HOST and PORT.'),
  command: shellCommand
    .optional()
    .describe(
      "The shell command that replaces the image's entrypoint. A machine uses it if there is no `run`.",
    ),
  args: listOf(
    text('a text, in quotes if it is a number', { longest: 10_000 }).describe('One argument.'),
    '[serve, --verbose]',
    100,
  )
    .optional()
    .describe("The arguments of `command`, or else of the image's entrypoint instead of its CMD."),
  workingDir: filePath
    .optional()
    .describe('The working directory: an absolute path in the container, or a relative one on a machine.'),
  user: z
    .union(
      [
        z
          .int({ error: USER })
          .min(0, { error: USER })
          .max(2 ** 31 - 1, { error: USER }),
        text(USER, { pattern: /^[0-9]{1,9}(:[0-9]{1,9})?$/, longest: 19 }),
      ],
      { error: USER },
    )
    .optional()
    .describe('The user that the container runs as: UID, or UID:GID.'),
  runAsRoot: trueOrFalse
    .optional()
    .describe('Allows the container to run as root, which the restricted Pod Security Standard forbids.'),
  port: z
    .union(
      [
        z.int({ error: PORT }).min(1, { error: PORT }).max(65_535, { error: PORT }),
        z.enum(['none'], { error: PORT }),
      ],
      { error: PORT },
    )
    .optional()
    .describe("The container's port (by default 8080), or `none` for a worker, which gets no requests."),
  publish: wholeNumber(1, 65_535)
    .optional()
    .describe('The port on which users reach `port` directly, beside the router.'),
  protocol: z
    .enum(['http', 'h2c', 'tcp'], { error: 'http, h2c (for gRPC and HTTP/2) or tcp' })
    .optional()
    .describe(
      'The protocol of `port`, with h2c for gRPC. A tcp service has no route, so only services reach it.',
    ),
  ports: mapOf(portName, namedPort, { error: 'a map such as ssh: { port: 2222 }', most: 10 })
    .optional()
    .describe('Further TCP ports, by name.'),
  stopSignal: z
    .enum(STOP_SIGNALS, { error: `one of ${STOP_SIGNALS.join(', ')}` })
    .optional()
    .describe("The signal that asks an instance to exit, by default SIGTERM or the image's STOPSIGNAL."),
  strategy: z
    .enum(['rolling', 'recreate'], { error: 'rolling or recreate' })
    .optional()
    .describe('With recreate, old instances have stopped before new ones start, also after an eviction.'),
};
