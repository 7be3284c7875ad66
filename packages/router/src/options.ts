/** The router's options: which requests go where, how slots are assigned, and where certificates come from. */

/** Selects the requests for `path` and for everything below it. */
export interface RequestMatch {
  /** A host name, in which `*` stands for one label. Unset matches every host. */
  readonly host?: string | undefined;
  readonly path: string;
}

export interface Route extends RequestMatch {
  readonly service: string;
  /** Set if the service gets the path without the route's prefix. */
  readonly stripPrefix?: true | undefined;
}

export interface Redirect extends RequestMatch {
  /** A URL or a path, to which the rest of the request's path and its query are appended. */
  readonly to: string;
  readonly status: number;
}

export interface RateLimit extends RequestMatch {
  /** How many requests one client may send in `per` ms. */
  readonly requests: number;
  readonly per: number;
  /** The addresses and networks of the clients that are exempt. */
  readonly except?: readonly string[] | undefined;
}

/** Certificates that are ordered and renewed automatically. */
export interface Acme {
  /** The URL of the certificate authority's directory. */
  readonly directory: string;
  readonly email?: string;
  /** Each of these gets its own certificate. */
  readonly hosts: readonly string[];
}

/** The algorithm that assigns slots to instances. */
export type TableKind = 'steady' | 'maglev' | 'ring' | 'rendezvous';

/** How long a version's last instance stays after its last page, for the assets of that page, in ms. */
export const ASSETS_LINGER_MS = 3_000;
