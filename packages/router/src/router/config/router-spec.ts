/** The input of a router's configuration: addresses, routes, services and their instances. */
import type { UserKey } from '@holdfast/sessions/protocol';
import type { RateLimit, Redirect, Route } from '../../options.ts';

export interface RouterSpec {
  /** The running router reports this, which shows which configuration is active. */
  readonly generation: string;
  readonly host: string;
  readonly port: number;
  /** Adds an HTTPS listener. The certificates are in separate files. */
  readonly tls?: TlsSpec;
  /** The addresses and networks of the proxies whose forwarding headers are trusted. By default there are none. */
  readonly trustedProxies?: readonly string[];
  /** Instead of those, the port on which every peer is an ingress. It may be `port`. */
  readonly ingressPort?: number;
  /** The forwarding headers that they set besides X-Forwarded-For and -Proto. A final `*` stands for the rest of a name. */
  readonly trustedHeaders?: readonly string[];
  /** Whether requests that match the patterns in `PRIVATE_PATHS_FILE` are refused. */
  readonly hidesFiles?: boolean;
  /** Whether there are proxies in front, which keep idle connections for a long time. */
  readonly isProxied?: boolean;
  /** Whether each request gets an id and a line on standard output. */
  readonly accessLog?: boolean;
  /** The size of the URL and headers that always passes, in bytes. The default is 32 KiB. */
  readonly maxHeaderSize?: number;
  /** Whether a GET or HEAD that got no response is sent again, except with handoff. The default is true. */
  readonly retryReads?: boolean;
  /** The site is a replica, so every request goes to the primary site's URL, or gets 503. */
  readonly replica?: { readonly forwardTo?: string | undefined };
  /** Every request gets the page, except those of the team. */
  readonly maintenance?: MaintenanceSpec;
  /** The services that a release replaces without overlap. Their requests wait for the next worker, or get the page. */
  readonly closed?: ClosedServices;
  /** The HTML of the 503 that a request gets when no instance can take it. The default is a line of text. */
  readonly unavailablePage?: string;
  /** The paths of the Unix sockets, each at most 100 bytes long. */
  readonly sockets: RouterSockets;
  /**
   * The peers that share stick tables. Without it the router has its own, which a Unix socket carries across reloads.
   */
  readonly fleet?: PeerGroupSpec;
  /** Whether the router is shutting down, so that clients should reconnect elsewhere. */
  readonly ends?: boolean;
  /** In the order in which they are tried. */
  readonly routes: readonly Route[];
  readonly redirects?: readonly Redirect[];
  readonly rateLimits?: readonly RateLimit[];
  /** The names under which services reach the router, besides `localhost` and IP addresses. */
  readonly ownNames?: readonly string[];
  readonly backends: readonly BackendSpec[];
}

export interface MaintenanceSpec {
  readonly page: string;
  /** In ms. */
  readonly retryAfter: number;
  /** The team's addresses and networks. */
  readonly allow: readonly string[];
  /** The secret of the bypass link and of its cookie. */
  readonly token: string;
}

export interface ClosedServices {
  readonly services: readonly string[];
  readonly page: string;
}

export interface TlsSpec {
  readonly port: number;
  /** The number of certificates, which is 1 by default. The first is served unless another covers the host. */
  readonly certificates?: number;
  /** The thumbprint of the ACME account whose HTTP-01 challenges the router responds to. */
  readonly acmeThumbprint?: string;
  /** Redirects HTTP to HTTPS. Without it both are served. */
  readonly redirect?: {
    /** The HTTPS port as users see it. */
    readonly port: number;
    /** The host names, without a port, that are exempt from the redirect. */
    readonly except: readonly string[];
  };
}

export interface RouterSockets {
  /** The runtime API. */
  readonly runtime: string;
  /** Carries the stick tables to the next worker at a reload. */
  readonly peer: string;
  /** Carries requests from a stopping worker to the next one. */
  readonly next: string;
}

/** A router's peer name, and the address of its peers protocol, which is unencrypted TCP. */
export interface PeerSpec {
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

export interface PeerGroupSpec {
  readonly self: PeerSpec;
  readonly others: readonly PeerSpec[];
}

export interface BackendSpec {
  readonly service: string;
  /** The path whose 2xx response means that an instance is ready. */
  readonly readyPath: string;
  /** Whether the router only checks that an instance accepts connections, and ignores `readyPath`. */
  readonly hasTcpCheck?: boolean;
  /** Whether the instances speak HTTP/2 without TLS. */
  readonly isHttp2?: boolean | undefined;
  /** The health check timeout in ms, if it differs from the default. */
  readonly checkMs?: number;
  readonly stateful?: StatefulSpec;
  readonly split?: VersionSplit | undefined;
  readonly servers: readonly ServerSpec[];
}

/** How a service's users are divided while two of its versions run. An instance that it does not name gets none. */
export interface VersionSplit {
  /** The instances that requests are balanced over. */
  readonly balanced: readonly string[];
  readonly canary?: CanarySpec | undefined;
  /** The instances of a version that has failed. Their sticky users follow the owner table. */
  readonly rejected?: readonly string[] | undefined;
}

export interface CanarySpec {
  readonly instances: readonly string[];
  /** The percentage of the users that they get. */
  readonly share: number;
  /** The cookie value of a user who has reached them. */
  readonly id: string;
  /** The value of the preview header. */
  readonly token: string;
  readonly userHeader?: string | undefined;
  /** For a drill: the percentage of their responses to GET that are replaced with an error. */
  readonly failures?: number | undefined;
}

export interface StatefulSpec {
  /** The part of a request that identifies the user. */
  readonly key: UserKey;
  /** How long an idle session lives, in ms. */
  readonly idleMs: number;
  /**
   * Whether sessions are sticky, so that a user stays on the first instance whatever the table says. The default is
   * true. With handoff it is false, because sessions follow the table.
   */
  readonly pins?: boolean | undefined;
  /** Whether any instance can serve a user whose own is unavailable, because they share their sessions. */
  readonly isPreferred?: boolean | undefined;
}

export interface ServerSpec {
  /** The instance id, as in owner tables. */
  readonly name: string;
  /** A number from 1 that stays the same while the server exists. Stick-table entries are cleared by it. */
  readonly id: number;
  readonly host: string;
  readonly port: number;
  /** A server in `drain` gets no new requests, unless its service `keepsUsers`. */
  readonly state: 'ready' | 'drain';
}

interface Service {
  readonly stateful?: Pick<StatefulSpec, 'pins' | 'isPreferred'> | undefined;
}

export function isSticky({ stateful }: Service): boolean {
  return stateful !== undefined && stateful.pins !== false;
}

/** Whether an instance keeps its users while it drains or is unready, until the table and the sticky sessions change. */
export function keepsUsers({ stateful }: Service): boolean {
  return stateful !== undefined && stateful.isPreferred !== true;
}

/** Whether no other instance can stand in for a user's own. */
export function isStrict(backend: Service): boolean {
  return isSticky(backend) && keepsUsers(backend);
}

/** Returns whether HAProxy may choose this server by itself. Any other has weight 0, and is only reached by a rule. */
export function isBalanced(backend: Service & Pick<BackendSpec, 'split'>, server: string): boolean {
  return !isStrict(backend) && (backend.split?.balanced.includes(server) ?? true);
}

export function hasStickySessions({ backends }: { readonly backends: readonly Service[] }): boolean {
  return backends.some(isSticky);
}
