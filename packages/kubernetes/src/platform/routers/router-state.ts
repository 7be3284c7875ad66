/** The schemas of the state API of a router on Kubernetes, shared by the router and its clients. */
import * as z from 'zod';

export const routedServer = z.object({
  /** The instance id. */
  name: z.string(),
  /** Whether it passes the router's health checks. */
  up: z.boolean(),
  /** Whether it is terminating. A stateless server then gets no new requests, and a stateful one keeps its users. */
  draining: z.boolean(),
  /** The number of requests in flight. */
  requests: z.int(),
  /** The number of requests since this router started. */
  served: z.int().optional(),
  /** The number of sticky sessions. It is only reported for terminating servers of stateful services. */
  pins: z.int().optional(),
});

export const routerState = z.object({
  ready: z.boolean(),
  /** The generation of the active structure. */
  generation: z.string(),
  /** The names of its peers. */
  peers: z.array(z.string()),
  /** The number of sticky sessions of all services, which a new router has to sync. */
  pins: z.int(),
  /** Whether its own stick tables are synced. A router that omits this counts as synced. */
  pinsKnown: z.boolean().optional(),
  /** While it shows the maintenance page: the number of users' requests and connections that are still open. */
  openToUsers: z.int().optional(),
  services: z.record(
    z.string(),
    z.object({
      /** The epoch of a stateful service's active owner table, or 0 if there is none yet. */
      epoch: z.int().optional(),
      servers: z.array(routedServer),
    }),
  ),
});

export const instanceState = z.object({
  /** Whether it gets no new users, because the active table does not include it. */
  closed: z.boolean(),
  /** The greater of its sticky sessions and its requests in flight. */
  users: z.int(),
  /** No instance could take its sessions: on a replica site, or while its service is replaced without overlap. */
  isReplicaSite: z.literal(true).optional(),
});

export const pinState = z.object({ instance: z.string().nullable() });

export type RoutedServerState = z.infer<typeof routedServer>;
export type RouterState = z.infer<typeof routerState>;
export type RoutedInstanceState = z.infer<typeof instanceState>;

/** The header that carries the token of the state API. */
export const TOKEN_HEADER = 'x-holdfast-token';
