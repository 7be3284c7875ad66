/**
 * A router's view of its application: the published configuration, and the addresses of the instances and its peers.
 */
import type { Certificate } from '@holdfast/router/certificates';
import type { PublishedStructure } from '../../platform/routers/published-structure.ts';
import type { OwnerTable } from '@holdfast/router/tables';

export interface RouterView {
  readonly structure: PublishedStructure;
  /** The last usable certificate of each of the structure's Secrets, or undefined if it is no longer watched. */
  readonly certificates?: readonly (Certificate | undefined)[];
  /** The newest table of each stateful service that has one. */
  readonly tables: ReadonlyMap<string, OwnerTable>;
  /** The endpoints of each service. */
  readonly endpoints: ReadonlyMap<string, readonly Endpoint[]>;
  /** The other routers. */
  readonly peers: readonly RouterPeer[];
}

/** A view with the tracked state applied. Endpoints that were given up are left out. */
export interface TrackedView extends RouterView {
  /** The server ids whose stick-table entries are ignored, by service. */
  readonly freed: ReadonlyMap<string, ReadonlySet<number>>;
  /** The ids of the servers whose users this router has released, to announce to its peers. */
  readonly released: ReadonlySet<number>;
  /** The services whose newest table has been waiting for its owners for a while. */
  readonly overdue: ReadonlySet<string>;
  /** The table that HAProxy routes by, for each service where that is known. */
  readonly active: ReadonlyMap<string, OwnerTable>;
  /** Whether some endpoints have disappeared and may come back. */
  readonly isUnsettled: boolean;
}

/** A pod behind a service, as its EndpointSlice describes it. */
export interface Endpoint {
  /** The pod's name, which is the instance id. */
  readonly name: string;
  readonly uid: string;
  readonly host: string;
  readonly port: number;
  /** Whether it passes its readiness probe and is not terminating. */
  readonly ready: boolean;
  /** Whether it passes its readiness probe. */
  readonly serving: boolean;
  readonly terminating: boolean;
}

export interface RouterPeer {
  readonly name: string;
  readonly host: string;
  /** Whether it passes its readiness probe, even if it is terminating. */
  readonly serving: boolean;
}
