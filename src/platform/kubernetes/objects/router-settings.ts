/** What a router pod is told by its environment. */
import { isIPv6 } from 'node:net';
import { join } from 'node:path';
import { durationIn, textIn, type Environment } from '../../../base/environment.ts';
import { PORTS } from './names.ts';

export interface RouterSettings {
  readonly app: string;
  readonly namespace: string;
  /** The pod's name: the router's name among its peers. */
  readonly name: string;
  /** Where the other routers reach this one: the pod's address in the family that Services have, which may not be the pod's first. */
  readonly address: string;
  /** What users and the state API are listened for at. */
  readonly host: string;
  readonly tokenFile: string;
  /** Writable and short: HAProxy's files and its socket. */
  readonly folder: string;
  /** How long it goes on serving after SIGTERM, since nodes learn late that it leaves; ms. */
  readonly grace: number;
  /** Where programs are looked for, as in PATH. */
  readonly searchPath: string;
}

const DEFAULT_FOLDER = '/var/run/holdfast';

/** @throws UserError that names the variable which is missing or wrong */
export function routerSettings(env: Environment): RouterSettings {
  const first = textIn(env, 'POD_IP');
  // With addresses of both families users may come by either.
  const all = (env['POD_IPS'] ?? first).split(',');
  return {
    app: textIn(env, 'HOLDFAST_APP'),
    namespace: textIn(env, 'POD_NAMESPACE'),
    name: textIn(env, 'POD_NAME'),
    address: all.find((one) => isIPv6(one) === isIPv6(env['KUBERNETES_SERVICE_HOST'] ?? first)) ?? first,
    host: env['HOLDFAST_HOST'] ?? (all.some((one) => isIPv6(one)) ? '::' : '0.0.0.0'),
    tokenFile: textIn(env, 'HOLDFAST_TOKEN_FILE'),
    folder: env['HOLDFAST_FOLDER'] ?? DEFAULT_FOLDER,
    grace: durationIn(env, 'HOLDFAST_ROUTER_GRACE', '5s'),
    searchPath: env['PATH'] ?? '',
  };
}

/** HAProxy's runtime socket. */
export function runtimeSocket({ folder }: RouterSettings): string {
  return join(folder, 'router.sock');
}

/** The router as a peer of the others. */
export function selfOf({ name, address }: RouterSettings): { name: string; host: string; port: number } {
  return { name, host: address, port: PORTS.pins };
}
