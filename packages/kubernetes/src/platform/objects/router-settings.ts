/** The settings of a router pod, which it reads from its environment. */
import { isIPv6 } from 'node:net';
import { join } from 'node:path';
import { durationIn, textIn, type Environment } from '@holdfast/base';
import { PORTS } from './names.ts';

export interface RouterSettings {
  readonly app: string;
  readonly namespace: string;
  /** The pod's name, which is also its HAProxy peer name. */
  readonly name: string;
  /**
   * The address at which peers reach this router. It is the pod's IP in the family that Services use, which may not be
   * its first.
   */
  readonly address: string;
  /** The address on which the frontend and the state API listen. */
  readonly host: string;
  readonly tokenFile: string;
  /** The folder for HAProxy's files and socket. It must be writable and have a short path. */
  readonly folder: string;
  /** How long the router keeps serving after SIGTERM, in ms. Nodes learn of a terminating pod with a delay. */
  readonly grace: number;
  /** The search path for programs, in the format of PATH. */
  readonly searchPath: string;
}

const DEFAULT_FOLDER = '/var/run/holdfast';

/** @throws UserError that names the missing or invalid variable */
export function routerSettings(env: Environment): RouterSettings {
  const first = textIn(env, 'POD_IP');
  // A dual-stack pod may receive requests in either family.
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

/** Returns the path of HAProxy's runtime socket. */
export function runtimeSocket({ folder }: RouterSettings): string {
  return join(folder, 'router.sock');
}

/** Returns this router's entry in the list of peers. */
export function selfOf({ name, address }: RouterSettings): { name: string; host: string; port: number } {
  return { name, host: address, port: PORTS.pins };
}
