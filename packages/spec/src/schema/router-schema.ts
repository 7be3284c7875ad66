/** The schemas of `routes` and `router`. */
import { isIP } from 'node:net';
import * as z from 'zod';
import { resources } from './resources-schema.ts';
import {
  annotations,
  duration,
  durationWithin,
  group,
  listOf,
  mapOf,
  MAX_MAP_ENTRIES,
  objectName,
  sizeWithin,
  text,
  trueOrFalse,
  wholeNumber,
} from './schema-terms.ts';

const LABEL = '[a-z0-9]([-a-z0-9]*[a-z0-9])?';
/** The dot tells a host from a path whose first slash was forgotten, and the letter tells it from an IP address. */
const HOST = `(${LABEL}\\.)+[a-z]([-a-z0-9]*[a-z0-9])?`;
/** Each segment needs a letter, a digit or _, which rules out `.` and `..`. */
const SEGMENTS = '(/[.~-]*[A-Za-z0-9_][A-Za-z0-9._~-]*)+';

export const routeKey = text(
  'a path such as / or /login (letters, digits, ., _, ~, - and no / at the end), ' +
    'or a lower-case host and a path such as shop.example/ or *.shop.example/api',
  { pattern: new RegExp(`^((\\*\\.)?${HOST})?(/|${SEGMENTS})$`), longest: 200 },
);

/** Whether the text is an IP address, with an optional valid prefix length. */
function isNetwork(text: string): boolean {
  const [address = '', length = '0'] = text.split('/');
  const version = isIP(address);
  return version !== 0 && Number(length) <= (version === 4 ? 32 : 128);
}

const NETWORK = 'an address or a network such as 10.0.0.0/8';

export const networks = listOf(
  text(NETWORK, { pattern: /^[0-9A-Fa-f.:]+(\/[0-9]{1,3})?$/, longest: 50 })
    .refine(isNetwork, { error: NETWORK })
    .describe('An IP address or a CIDR network.'),
  '[10.0.0.0/8]',
  50,
);

const REDIRECT_STATUSES = [301, 302, 303, 307, 308];
const REDIRECT_STATUS = '301, 302, 303, 307 or 308';

const redirect = group('to and status', {
  to: text('a URL or a path without a query, such as https://shop.example or /new', {
    pattern:
      /^(https?:\/\/[a-z0-9][-.a-z0-9]*(:[0-9]{1,5})?(\/[A-Za-z0-9._~%-]+)*\/?|(\/[A-Za-z0-9._~%-]+)+\/?|\/)$/,
    longest: 500,
  }).describe("The URL or path to which the rest of the request's path and its query are appended."),
  status: z
    .int({ error: REDIRECT_STATUS })
    .refine((status) => REDIRECT_STATUSES.includes(status), { error: REDIRECT_STATUS })
    .meta({ enum: REDIRECT_STATUSES })
    .default(302)
    .describe('The status of the response.'),
}).describe('One redirect.');

const rateLimit = group('requests, per and except', {
  requests: wholeNumber(1, 1_000_000).describe('How many requests one client may send to one router.'),
  per: duration('1s', '1h', '1s').describe('The period in which requests are counted.'),
  except: networks.optional().describe('The clients that are not limited.'),
}).describe('One rate limit.');

const publicHost = text('the name of a host such as shop.example', {
  pattern: /^(\*\.)?[a-z0-9]([-.a-z0-9]*[a-z0-9])?$/,
  longest: 253,
})
  .optional()
  .describe('A public host name besides those of the routes and redirects.');

const ingress = group('host, class, tls', {
  host: publicHost,
  class: objectName('the name of an ingress class')
    .optional()
    .describe("The ingress class, by default the cluster's."),
  tls: objectName('the name of a secret')
    .optional()
    .describe('The Secret with the certificate for all hosts.'),
  issuer: objectName('the name of an Issuer')
    .optional()
    .describe('The cert-manager Issuer of the certificate, on Kubernetes only.'),
  clusterIssuer: objectName('the name of a ClusterIssuer')
    .optional()
    .describe('The cert-manager ClusterIssuer of the certificate, on Kubernetes only.'),
  annotations: annotations.optional().describe('The annotations of the Ingress.'),
});

const gateway = group('name, namespace and more', {
  name: objectName('the name of a Gateway').describe('The name of the Gateway.'),
  namespace: text('the name of a namespace', { pattern: new RegExp(`^${LABEL}$`), longest: 63 })
    .optional()
    .describe("The Gateway's namespace, by default the application's."),
  sectionName: objectName('the name of a listener')
    .optional()
    .describe("One of the Gateway's listeners, by default all that allow the route."),
  timeout: durationWithin('0s', '24h', '10m')
    .optional()
    .describe("How long a whole response may take, or 0s for no limit, by default the Gateway's own."),
  host: publicHost,
});

const acme = group('email and more, or {}', {
  email: text('an email address', { pattern: /^[^\s@,?]+@[A-Za-z0-9.-]+$/, longest: 254 })
    .optional()
    .describe('The contact address of the account.'),
  directory: text('an https:// URL', { pattern: /^https:\/\/[^\s@]+$/, longest: 500 })
    .refine((url) => URL.canParse(url), { error: 'an https:// URL' })
    .default('https://acme-v02.api.letsencrypt.org/directory')
    .describe('The directory of the certificate authority, whose terms of service you accept.'),
  hosts: listOf(
    text('the name of a host such as shop.example, without a wildcard', {
      pattern: new RegExp(`^${HOST}$`),
      longest: 200,
    }).describe('One host name.'),
    '[shop.example]',
    100,
  )
    .min(1, { error: 'at least one host' })
    .optional()
    .describe('The hosts that get a certificate, by default those of the routes and redirects.'),
});

const tls = group('secret, acme and more', {
  secret: objectName('the name of a secret')
    .optional()
    .describe(
      'The Secret with `tls.crt` and `tls.key`, or on a machine the folder `.holdfast/secrets/NAME`.',
    ),
  extraSecrets: listOf(
    objectName('the name of a secret').describe('One secret like `secret`.'),
    '[blog-tls]',
    50,
  )
    .optional()
    .describe('Further certificates, each served for the host names that it covers.'),
  acme: acme.optional().describe('Orders and renews certificates automatically, on a machine only.'),
  port: wholeNumber(0, 65_535)
    .default(8443)
    .describe('The HTTPS port on a machine, or 0 for a free one (Kubernetes uses 443).'),
  nodePort: wholeNumber(1, 65_535).optional().describe('The HTTPS node port, for NodePort and LoadBalancer.'),
  redirect: z
    .boolean({ error: 'true or false' })
    .default(true)
    .describe('Whether HTTP requests are redirected to HTTPS.'),
});

export const router = group('host, port and more', {
  host: text('an address or a host name', { pattern: /^[A-Za-z0-9.:-]+$/, longest: 253 })
    .default('127.0.0.1')
    .describe('The listen address on a machine, or 0.0.0.0 for all.'),
  port: wholeNumber(0, 65_535).default(8080).describe('The HTTP port on a machine, or 0 for a free one.'),
  instances: wholeNumber(1, 20).default(2).describe('The number of router pods on Kubernetes.'),
  service: z
    .enum(['ClusterIP', 'NodePort', 'LoadBalancer'], { error: 'ClusterIP, NodePort or LoadBalancer' })
    .default('ClusterIP')
    .describe("The type of the routers' Kubernetes Service."),
  nodePort: wholeNumber(1, 65_535).optional().describe('The HTTP node port, for NodePort and LoadBalancer.'),
  annotations: annotations
    .optional()
    .describe("The annotations of the routers' Service, such as those for a cloud load balancer."),
  externalTrafficPolicy: z
    .enum(['Cluster', 'Local'], { error: 'Cluster or Local' })
    .optional()
    .describe('The policy for NodePort and LoadBalancer, where Local preserves client addresses.'),
  ipFamilyPolicy: z
    .enum(['SingleStack', 'PreferDualStack', 'RequireDualStack'], {
      error: 'SingleStack, PreferDualStack or RequireDualStack',
    })
    .optional()
    .describe("The IP family policy of the routers' Service on a dual-stack cluster."),
  grace: durationWithin('0s', '10m', '45s')
    .optional()
    .describe('How long a stopping router pod keeps serving, until load balancers drop it, by default 5s.'),
  minReady: durationWithin('0s', '10m', '45s')
    .optional()
    .describe('How long a new router pod is ready before an old one stops, so that load balancers add it.'),
  trustedProxies: networks
    .optional()
    .describe(
      "The only proxies whose forwarding headers are trusted, by default the file's Ingress or Gateway.",
    ),
  trustedHeaders: listOf(
    text('the name of a header such as X-Forwarded-User, which may end in *', {
      pattern: /^[A-Za-z0-9][-A-Za-z0-9]*\*?$/,
      longest: 100,
    }).describe('The name of a header, in which a final * stands for the rest.'),
    '[X-Forwarded-User]',
    50,
  )
    .optional()
    .describe(
      'Further headers that proxies set; by default Forwarded and X-Forwarded-*, but none for an ingress.',
    ),
  accessLog: z
    .boolean({ error: 'true or false' })
    .optional()
    .describe('Logs each request as JSON, with an id that the service gets in X-Request-Id.'),
  maxHeaderSize: sizeWithin('8Ki', '128Ki', '16Ki')
    .optional()
    .describe('The size of the URL and headers that a request or a response may have, by default 32Ki.'),
  retryReads: trueOrFalse
    .optional()
    .describe(
      'Whether an unanswered GET or HEAD is sent again, as it is by default. With handoff it never is.',
    ),
  stripPrefix: listOf(routeKey.describe('A key of `routes`.'), '[/api]', MAX_MAP_ENTRIES)
    .optional()
    .describe('The routes whose service gets the path without their prefix.'),
  redirects: mapOf(routeKey, redirect, { error: 'a map such as { /old: { to: /new } }' })
    .optional()
    .describe('Maps keys like those of `routes` to redirects.'),
  rateLimits: mapOf(routeKey, rateLimit, { error: 'a map such as { /: { requests: 100 } }', most: 20 })
    .optional()
    .describe('Maps keys like those of `routes` to limits for each client, and the longest path applies.'),
  tls: tls.optional().describe('Enables HTTPS on the routers.'),
  ingress: ingress.optional().describe('A Kubernetes Ingress in front of the routers.'),
  gateway: gateway
    .optional()
    .describe('A Gateway in front of the routers, on Kubernetes only, which gets an HTTPRoute.'),
  resources: resources.optional().describe('The Kubernetes resources of each router.'),
});
