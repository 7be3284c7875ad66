/**
 * The structure that the controller publishes for the routers on Kubernetes: routes and services, as JSON in a
 * ConfigMap. It has no servers, because routers watch the endpoints themselves.
 */
import * as z from 'zod';
import { OperationError, parseJson } from '@holdfast/base';

/** The ConfigMap key that holds the structure. */
export const STRUCTURE_KEY = 'structure';

const name = z.string().min(1);
const userKey = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('header'), name }),
  z.object({ kind: z.literal('cookie'), name, assign: z.boolean() }),
  z.object({ kind: z.literal('query'), name }),
  z.object({ kind: z.literal('path'), segment: z.int().min(1) }),
]);

const match = z.object({ host: name.optional(), path: z.string().startsWith('/') });

const publishedStructure = z.object({
  /** Changes whenever the structure does. It has no control characters. */
  generation: z.string().min(1).max(200),
  /** The Secrets with the TLS certificates and, if HTTP is redirected, the HTTPS port as users see it. */
  tls: z
    .object({
      secret: name,
      extraSecrets: z.array(name).readonly().optional(),
      redirect: z.object({ port: z.int().min(1), except: z.array(name) }).optional(),
    })
    .optional(),
  /** The proxies whose forwarding headers are trusted. By default there are none. */
  trustedProxies: z.array(name).readonly().optional(),
  /** See `RouterSpec`. */
  ingressPort: z.int().min(1).optional(),
  trustedHeaders: z.array(name).readonly().optional(),
  /** Whether there are proxies in front, which keep idle connections for a long time. The default is false. */
  isProxied: z.boolean().optional(),
  /** Whether each request gets an id and a line in the log. The default is false. */
  accessLog: z.boolean().optional(),
  /** The size of the URL and headers that always passes, in bytes. The default is 32 KiB. */
  maxHeaderSize: z.int().min(1).optional(),
  /** Whether a GET or HEAD that got no response is sent again. The default is true. */
  retryReads: z.boolean().optional(),
  /** See `RouterSpec`. */
  replica: z.object({ forwardTo: name.optional() }).optional(),
  maintenance: z
    .object({ page: z.string(), retryAfter: z.int(), allow: z.array(name).readonly(), token: name })
    .optional(),
  closed: z.object({ services: z.array(name).readonly(), page: z.string() }).optional(),
  unavailablePage: z.string().optional(),
  /** See `earlierVersions`. It changes without the generation, and so without a reload. */
  earlierVersions: z.array(z.array(name).readonly()).readonly().optional(),
  /** In the order in which they are tried. */
  routes: z.array(match.extend({ service: name, stripPrefix: z.literal(true).optional() })).readonly(),
  redirects: z
    .array(match.extend({ to: name, status: z.int() }))
    .readonly()
    .optional(),
  rateLimits: z
    .array(match.extend({ requests: z.int(), per: z.int(), except: z.array(name).readonly().optional() }))
    .readonly()
    .optional(),
  backends: z.array(
    z.object({
      service: z.string().min(1),
      /** The path whose 2xx response means that an instance is ready. */
      readyPath: z.string().startsWith('/'),
      /** Whether the router only checks that an instance accepts connections. The default is false. */
      hasTcpCheck: z.boolean().optional(),
      /** Whether the instances speak HTTP/2 without TLS. The default is false. */
      isHttp2: z.boolean().optional(),
      /** The health check timeout in ms, if it differs from the default. */
      checkMs: z.int().min(1).optional(),
      /** The user key, the idle timeout of a session in ms, and whether sessions are sticky (true by default). */
      stateful: z
        .object({
          key: userKey,
          idleMs: z.int().min(1),
          pins: z.boolean().optional(),
          isPreferred: z.boolean().optional(),
        })
        .optional(),
      /** See `VersionSplit`. */
      split: z
        .object({
          balanced: z.array(name).readonly(),
          rejected: z.array(name).readonly().optional(),
          canary: z
            .object({
              instances: z.array(name).readonly(),
              share: z.int(),
              id: name,
              token: name,
              userHeader: name.optional(),
              failures: z.int().optional(),
            })
            .optional(),
        })
        .optional(),
    }),
  ),
});

export type PublishedStructure = z.infer<typeof publishedStructure>;
export type PublishedBackend = PublishedStructure['backends'][number];

/** @throws OperationError when the text is not a valid structure */
export function decodeStructure(text: string): PublishedStructure {
  const parsed = publishedStructure.safeParse(json(text));
  if (parsed.success) return parsed.data;
  const about = z.prettifyError(parsed.error);
  throw new OperationError(`The published structure is damaged: ${about}`, { cause: parsed.error });
}

function json(text: string): unknown {
  const value = parseJson(text);
  if (value !== undefined) return value;
  throw new OperationError('The configuration published for the routers is not JSON');
}
