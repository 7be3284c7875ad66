/** The additions that a database with several servers needs compared with a single server. Pure. */
import type { StatefulSetSpec } from 'kubernetes-types/apps/v1.js';
import type {
  Affinity,
  Container,
  ContainerPort,
  EnvVar,
  PodSpec,
  TopologySpreadConstraint,
  ServicePort,
} from 'kubernetes-types/core/v1.js';
import { PLACEMENT_ORDER, type KeyOrder } from '@holdfast/engine/platform';
import type { DatabaseLease, MemberSettings } from '@holdfast/mariadb-ha/cluster';
import { hasSeveralServers } from '@holdfast/mariadb/options';
import { isMultiPrimary, type App, type Placement } from '@holdfast/spec';
import { httpProbe, podFieldVariable } from './container-settings.ts';
import {
  digest,
  manifest,
  roleBinding,
  serviceAccountObjects,
  type Manifest,
  type ManifestMeta,
} from './manifest.ts';
import { ZONE_LABEL, ANNOTATIONS, databaseServers, namesOf, PORTS, selectorOf } from './names.ts';
import type { PodOptions } from './pod.ts';

/** The settings that are merged over those of a single server. */
export interface MemberPodSettings {
  /** The StatefulSet's settings. */
  readonly set: Pick<StatefulSetSpec, 'updateStrategy'>;
  readonly pod: Pick<PodOptions, 'serviceAccountName' | 'affinity' | 'topologySpreadConstraints'>;
  readonly env: readonly EnvVar[];
  readonly ports: readonly ContainerPort[];
  readonly probes: Pick<Container, 'startupProbe'>;
}

/** How long an agent may take to start responding, in seconds. */
const AGENT_START_SECONDS = 60;

export const MEMBERS_VARIABLE = 'HOLDFAST_MEMBERS';

export function memberSettings(app: App): MemberSettings[] {
  const { database } = namesOf(app.name);
  return databaseServers(app).map(({ pod }): MemberSettings => ({
    id: pod,
    host: `${pod}.${database}`,
    port: PORTS.member,
    agentPort: PORTS.state,
    // These are set for every topology, because servers that change to or from Galera need both kinds of port for a
    // while.
    group: { groupPort: PORTS.group, transferPort: PORTS.transfer },
  }));
}

const PROBE_ORDER = 'httpGet periodSeconds timeoutSeconds';
const PREFERRED = 'affinity.podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution';

/** The annotation is in the pod template, so another order would restart the servers. */
const SERVER_ORDER: KeyOrder = {
  ...PLACEMENT_ORDER,
  '': `automountServiceAccountToken enableServiceLinks imagePullSecrets terminationGracePeriodSeconds tolerations nodeSelector
    priorityClassName securityContext containers volumes serviceAccountName affinity podLabels`,
  securityContext: 'runAsNonRoot seccompProfile',
  containers:
    'name image imagePullPolicy args env ports resources startupProbe readinessProbe livenessProbe volumeMounts',
  'containers.ports': 'name',
  'containers.resources': 'requests',
  'containers.startupProbe': PROBE_ORDER,
  'containers.readinessProbe': PROBE_ORDER,
  'containers.livenessProbe': PROBE_ORDER,
  'containers.volumeMounts': 'name',
  'containers.securityContext':
    'allowPrivilegeEscalation capabilities readOnlyRootFilesystem runAsNonRoot runAsUser',
  volumes: 'name',
  affinity: 'podAntiAffinity',
};

/** The order of `preferSeparateNodes`. The user's own anti-affinity was hashed with sorted keys. */
const OWN_AFFINITY_ORDER: KeyOrder = {
  [PREFERRED]: 'weight',
  [`${PREFERRED}.podAffinityTerm`]: 'topologyKey',
};

/** Returns the annotation by which the controller recognizes a pod that differs only in its list of members. */
export function serverAnnotation(
  pod: PodSpec,
  { podLabels, podAnnotations, affinity }: Placement = {},
): Record<string, string> {
  const containers = pod.containers.map((container) => ({
    ...container,
    env: container.env?.filter(({ name }) => name !== MEMBERS_VARIABLE),
  }));
  const order = {
    ...SERVER_ORDER,
    ...(affinity?.['podAntiAffinity'] === undefined ? OWN_AFFINITY_ORDER : {}),
  };
  return { [ANNOTATIONS.server]: digest({ ...pod, containers, podLabels, podAnnotations }, order) };
}

/**
 * The ports that several servers add. MariaDB and Galera speak first, while a service mesh waits for the client's first bytes unless
 * it is told that a port is plain TCP.
 */
const MEMBER_PORTS = [
  ['member', PORTS.member],
  ['mysql-read', PORTS.databaseReads],
  ['mysql-primary', PORTS.databasePrimary],
  ['group', PORTS.group],
  ['transfer', PORTS.transfer],
] as const;

/** Istio learns a port's protocol from a Service. */
export const MEMBER_SERVICE_PORTS: readonly ServicePort[] = MEMBER_PORTS.map(([name, port]) => ({
  name,
  port,
  protocol: 'TCP',
  appProtocol: 'tcp',
  targetPort: name,
}));

/** Linkerd reads this from the pod. It replaces Linkerd's default list, which has the usual port. */
export const OPAQUE_PORTS: Readonly<Record<string, string>> = {
  'config.linkerd.io/opaque-ports': [PORTS.database, ...MEMBER_PORTS.map(([, port]) => port)].join(),
};

/** Returns undefined for a single server. */
export function membersOf(app: App): MemberPodSettings | undefined {
  if (!hasSeveralServers(app.database)) return undefined;
  const { database } = namesOf(app.name);
  const { failoverTimeout, verify, zones } = app.database;
  return {
    // The controller replaces the pods itself, one at a time and the primary last.
    set: { updateStrategy: { type: 'OnDelete' } },
    pod: {
      serviceAccountName: database,
      affinity: preferSeparateNodes(selectorOf(app.name, 'database')),
      topologySpreadConstraints: requireZones(selectorOf(app.name, 'database'), zones),
    },
    env: [
      { name: 'HOLDFAST_DATABASE_PORT', value: String(PORTS.member) },
      { name: 'HOLDFAST_PROXY_PORT', value: String(PORTS.database) },
      { name: 'HOLDFAST_PROXY_READ_PORT', value: String(PORTS.databaseReads) },
      { name: 'HOLDFAST_PROXY_PRIMARY_PORT', value: String(PORTS.databasePrimary) },
      { name: 'HOLDFAST_LEASE_CONFIG_MAP', value: database },
      { name: 'HOLDFAST_TOPOLOGY', value: app.database.topology },
      { name: MEMBERS_VARIABLE, value: JSON.stringify(memberSettings(app)) },
      ...(app.database.staleReads === true ? [{ name: 'HOLDFAST_STALE_READS', value: 'on' }] : []),
      ...(app.database.writesAlone === true ? [{ name: 'HOLDFAST_WITHOUT_REPLICAS', value: 'write' }] : []),
      ...(isMultiPrimary(app.database) ? [{ name: 'HOLDFAST_WRITERS', value: 'all' }] : []),
      ...(failoverTimeout === undefined
        ? []
        : [{ name: 'HOLDFAST_FAILOVER_TIMEOUT', value: `${failoverTimeout}ms` }]),
      ...(verify === undefined ? [] : [{ name: 'HOLDFAST_DATABASE_VERIFY', value: verify }]),
      podFieldVariable('HOLDFAST_MEMBER', 'metadata.name'),
      podFieldVariable('POD_IP', 'status.podIP'),
      podFieldVariable('HOLDFAST_NODE', 'spec.nodeName'),
    ],
    ports: MEMBER_PORTS.map(([name, containerPort]) => ({ name, containerPort, protocol: 'TCP' })),
    // The startup probe checks liveness only, because a member may have to clone all data before it is ready.
    probes: {
      startupProbe: {
        ...httpProbe('/live', 'state'),
        periodSeconds: 1,
        timeoutSeconds: 2,
        failureThreshold: AGENT_START_SECONDS,
      },
    },
  };
}

/**
 * @param deleteData whether the data is deleted with the App; the lease must live as long, because it says which server
 * has every write
 */
export function memberObjects(app: App, about: ManifestMeta, deleteData: boolean): Manifest[] {
  const name = namesOf(app.name).database;
  const { owner: _, ...kept } = about;
  return [
    // The members write the lease into this ConfigMap themselves.
    manifest('v1 ConfigMap', name, deleteData ? about : kept, {}),
    ...serviceAccountObjects(name, about, [
      {
        apiGroups: [''],
        resources: ['configmaps'],
        resourceNames: [name],
        verbs: ['list', 'watch', 'patch'],
      },
    ]),
    ...userAccountBinding(app, about),
  ];
}

/**
 * Gives `database.serviceAccount` access to the lease. Each account has its own binding, so that members that still run under an
 * earlier one keep their access during the rolling restart.
 */
function userAccountBinding({ name, database }: App, about: ManifestMeta): Manifest[] {
  const account = database?.topology === 'external' ? undefined : database?.placement?.serviceAccount;
  const role = namesOf(name).database;
  return account === undefined
    ? []
    : [roleBinding(`${role}.${account}`.slice(0, 253), about, { role, account })];
}

/**
 * Allows one eviction at a time, and none of a healthy server while the primary has no standby. A pod is ready when its
 * own server responds, so all pods can be ready while no replica has caught up. The primary could not switch over then,
 * and it needs the replicas to get a standby. Evictions also wait for the command of `migrations.run`, which a stopping primary cannot.
 */
export function memberBudget(app: App, about: ManifestMeta, lease: DatabaseLease | undefined): Manifest {
  const isNeeded =
    lease !== undefined && lease.primary !== null && (lease.standby === null || lease.migrating);
  return manifest('policy/v1 PodDisruptionBudget', namesOf(app.name).database, about, {
    spec: {
      maxUnavailable: isNeeded ? 0 : 1,
      // An unhealthy server must not block a node drain.
      unhealthyPodEvictionPolicy: isNeeded ? 'AlwaysAllow' : 'IfHealthyBudget',
      selector: { matchLabels: selectorOf(app.name, 'database') },
    },
  });
}

/**
 * Prefers a separate node and zone for each server. It uses anti-affinity, because soft topology spread constraints
 * have no effect on nodes without a zone label.
 */
function preferSeparateNodes(matchLabels: Record<string, string>): Affinity {
  const places = { 'kubernetes.io/hostname': 100, 'topology.kubernetes.io/zone': 50 };
  return {
    podAntiAffinity: {
      preferredDuringSchedulingIgnoredDuringExecution: Object.entries(places).map(
        ([topologyKey, weight]) => ({
          weight,
          podAffinityTerm: { topologyKey, labelSelector: { matchLabels } },
        }),
      ),
    },
  };
}

/** A node autoscaler adds no node for a preference. With `minDomains`, it adds one in a zone that has none yet. */
function requireZones(
  matchLabels: Record<string, string>,
  minDomains: number | undefined,
): TopologySpreadConstraint[] {
  const even = { maxSkew: 1, topologyKey: ZONE_LABEL, whenUnsatisfiable: 'DoNotSchedule' };
  return minDomains === undefined ? [] : [{ ...even, minDomains, labelSelector: { matchLabels } }];
}
