/**
 * The revision hash of a service: when it changes, the service's instances are replaced. It covers the whole service except the
 * keys listed here, so a new key restarts a service that sets it, and no other, without an edit to this file. Pure.
 *
 * Running instances carry their hash, so a service that has not changed must have the same hash in every release. That is why the
 * two layouts below must stay as they are, and why a new key must be absent from the model, not defaulted, when the file omits it.
 */
import { defined, shortDigest } from '@holdfast/base';
import { getsDatabaseParts, type Service } from '@holdfast/spec';
import { VARIABLES_ORDER, withSortedKeys } from './key-order.ts';

type ServiceKey = keyof Service | `stateful.${keyof NonNullable<Service['stateful']>}`;

type KeysByPlatform = Readonly<Record<'kubernetes' | 'machine', readonly ServiceKey[]>>;

/** Keys that never restart a service: only the router or the controller reads them, or the platform ignores them. */
export const NO_RESTART_KEYS: KeysByPlatform = {
  kubernetes: [
    'name',
    'run',
    'publish',
    'build',
    'strategy',
    'rollout',
    'instances',
    'stateful.affinity',
    'stateful.table',
    'stateful.warmup',
    'stateful.nodeTimeout',
    'hasStartLimit',
  ],
  machine: [
    'name',
    'image',
    'build',
    'command',
    'args',
    'user',
    'runAsRoot',
    'port',
    'publish',
    'hostNames',
    'placement',
    'podPatch',
    'strategy',
    'rollout',
    'instances',
    'stateful.affinity',
    'stateful.table',
    'stateful.warmup',
    'stateful.nodeTimeout',
    'health',
    'hasStartLimit',
    'resources',
    'stop',
  ],
};

/**
 * Keys that restart a service only when they change its environment, which is hashed in their place. For example, `stateful.idle`
 * reaches an instance only with handoff; without it, only the router reads it.
 */
export const ENVIRONMENT_KEYS: KeysByPlatform = {
  kubernetes: [
    'env',
    'hostNames',
    'dependsOn',
    'databaseAccount',
    'databases',
    'ledgerAccess',
    'changesSchema',
    'stateful.handoff',
    'stateful.key',
    'stateful.idle',
    'isWorker',
  ],
  machine: [
    'env',
    'envFrom',
    'files',
    'dependsOn',
    'databaseAccount',
    'databases',
    'ledgerAccess',
    'changesSchema',
    'stateful.handoff',
    'stateful.key',
    'stateful.idle',
    'stateful.drain',
  ],
};

/**
 * Returns the revision hash on Kubernetes. It covers what the user wrote and not the rendered pod, so a new Holdfast version or a
 * new set of migrations restarts nothing.
 *
 * @param environment the container's variables
 * @param externalState a digest of what is outside the service: its secret values, its manual restarts and the pull secrets
 */
export function kubernetesRevisionHash(
  service: Service,
  environment: readonly unknown[],
  externalState: string,
): string {
  const {
    image,
    health,
    resources,
    stateful,
    stop,
    databaseVariables: _,
    ...others
  } = hashedKeys(service, 'kubernetes');
  const optOut = getsDatabaseParts(service) ? [] : [`databaseVariables: ${service.databaseVariables}`];
  const layout = [
    image,
    withSortedKeys(environment, VARIABLES_ORDER),
    withSortedKeys(health, { '': 'ready start live timeout headers check', check: 'kind' }),
    withSortedKeys(resources, { '': 'cpu memory limits' }),
    withSortedKeys(stateful),
    stop,
    externalState,
    ...optOut,
  ];
  return shortDigest(JSON.stringify(isEmpty(others) ? layout : [...layout, withSortedKeys(others)]));
}

/**
 * Returns the revision hash on a machine. The program is read from a folder that can change without a trace, so each new contract
 * migration also changes the hash. That identifies the instances that were started before the contract.
 */
export function machineRevisionHash(
  service: Service,
  environment: Readonly<Record<string, string>>,
  { restarts, contract }: { readonly restarts: number; readonly contract: string | undefined },
): string {
  const { run, stateful, isWorker, databaseVariables: _, ...rest } = hashedKeys(service, 'machine');
  const others = stateful === undefined || isEmpty(stateful) ? rest : { ...rest, stateful };
  const layout = {
    run,
    env: Object.entries(environment).toSorted(([a], [b]) => (a < b ? -1 : 1)),
    restarts,
    contract,
    stateful: stateful !== undefined,
    ...defined({ isWorker }),
    ...(getsDatabaseParts(service) ? {} : { databaseVariables: service.databaseVariables }),
  };
  return shortDigest(
    JSON.stringify(isEmpty(others) ? layout : { ...layout, others: withSortedKeys(others) }),
  );
}

/** Returns the service without the keys in the two lists. */
function hashedKeys(service: Service, platform: keyof KeysByPlatform): Partial<Service> {
  const listed: readonly string[] = [...NO_RESTART_KEYS[platform], ...ENVIRONMENT_KEYS[platform]];
  const unlisted = (group: object, prefix: string): object =>
    Object.fromEntries(
      Object.entries(group).filter(([key, value]) => value !== undefined && !listed.includes(prefix + key)),
    );
  return unlisted({ ...service, stateful: service.stateful && unlisted(service.stateful, 'stateful.') }, '');
}

function isEmpty(group: object): boolean {
  return Object.keys(group).length === 0;
}
