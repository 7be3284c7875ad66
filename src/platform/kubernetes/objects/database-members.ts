/** What a database with several servers has beside what a single one has. Pure. */
import type { StatefulSetSpec } from 'kubernetes-types/apps/v1.js';
import type { Affinity, Container, ContainerPort, EnvVar } from 'kubernetes-types/core/v1.js';
import type { App } from '../../../app/model.ts';
import { hasSeveralServers } from '../../../app/several-servers.ts';
import type { MemberSettings } from '../../../database/agent/agent-settings.ts';
import type { Lease } from '../../../database/replication/lease.ts';
import { manifest, serviceAccountObjects, type About, type Manifest } from './manifest.ts';
import { databaseServers, namesOf, PORTS, selectorOf } from './names.ts';
import type { PodOptions } from './pod.ts';
import { httpProbe, podFieldVariable } from './pod-parts.ts';

/** Laid over what a single server has. */
export interface MembersDifference {
  /** Of the StatefulSet. */
  readonly set: Pick<StatefulSetSpec, 'updateStrategy'>;
  readonly pod: Pick<PodOptions, 'serviceAccountName' | 'affinity'>;
  readonly env: readonly EnvVar[];
  readonly ports: readonly ContainerPort[];
  readonly probes: Pick<Container, 'startupProbe'>;
}

/** How long an agent may take until it answers; s. */
const START = 60;

/** Undefined for a database with one server. */
export function membersOf(app: App): MembersDifference | undefined {
  if (!hasSeveralServers(app.database)) return undefined;
  const { database } = namesOf(app.name);
  const { failoverTimeout } = app.database;
  const members = databaseServers(app).map(({ pod }): MemberSettings => ({
    id: pod,
    host: `${pod}.${database}`,
    port: PORTS.member,
    agentPort: PORTS.state,
    // Whatever the topology: servers that become a Galera cluster, or have been one, are both for a while.
    group: { groupPort: PORTS.group, transferPort: PORTS.transfer },
  }));
  return {
    // One after the other, the primary last: the controller says when.
    set: { updateStrategy: { type: 'OnDelete' } },
    pod: {
      serviceAccountName: database,
      affinity: apart(selectorOf(app.name, 'database')),
    },
    env: [
      { name: 'HOLDFAST_DATABASE_PORT', value: String(PORTS.member) },
      { name: 'HOLDFAST_PROXY_PORT', value: String(PORTS.database) },
      { name: 'HOLDFAST_PROXY_READ_PORT', value: String(PORTS.databaseReads) },
      { name: 'HOLDFAST_LEASE_CONFIG_MAP', value: database },
      { name: 'HOLDFAST_TOPOLOGY', value: app.database.topology },
      { name: 'HOLDFAST_MEMBERS', value: JSON.stringify(members) },
      ...(app.database.writesAlone === true ? [{ name: 'HOLDFAST_WITHOUT_REPLICAS', value: 'write' }] : []),
      ...(failoverTimeout === undefined
        ? []
        : [{ name: 'HOLDFAST_FAILOVER_TIMEOUT', value: `${failoverTimeout}ms` }]),
      podFieldVariable('HOLDFAST_MEMBER', 'metadata.name'),
      podFieldVariable('POD_IP', 'status.podIP'),
      podFieldVariable('HOLDFAST_NODE', 'spec.nodeName'),
    ],
    ports: [
      { name: 'member', containerPort: PORTS.member, protocol: 'TCP' },
      { name: 'mysql-read', containerPort: PORTS.databaseReads, protocol: 'TCP' },
      { name: 'group', containerPort: PORTS.group, protocol: 'TCP' },
      { name: 'transfer', containerPort: PORTS.transfer, protocol: 'TCP' },
    ],
    // Until it is ready it may have to copy all data, however long that takes.
    probes: {
      startupProbe: {
        ...httpProbe('/live', 'state'),
        periodSeconds: 1,
        timeoutSeconds: 2,
        failureThreshold: START,
      },
    },
  };
}

/** @param deleteData the lease goes with the data: it says which server has everything */
export function memberObjects(app: App, about: About, deleteData: boolean): Manifest[] {
  const name = namesOf(app.name).database;
  const { owner: _, ...kept } = about;
  return [
    // The members write into it themselves.
    manifest('v1 ConfigMap', name, deleteData ? about : kept, {}),
    ...serviceAccountObjects(name, about, [
      {
        apiGroups: [''],
        resources: ['configmaps'],
        resourceNames: [name],
        verbs: ['list', 'watch', 'patch'],
      },
    ]),
  ];
}

/**
 * One server may be evicted at a time, and none that works while the primary has no standby. A pod is ready when its own server
 * answers, so all may be ready while no replica has everything: then the primary could not hand over, and a replica is what it waits for.
 */
export function memberBudget(app: App, about: About, lease: Lease | undefined): Manifest {
  const isNeeded = lease !== undefined && lease.primary !== null && lease.standby === null;
  return manifest('policy/v1 PodDisruptionBudget', namesOf(app.name).database, about, {
    spec: {
      maxUnavailable: isNeeded ? 0 : 1,
      // A server that does not work anyway holds no drain up.
      unhealthyPodEvictionPolicy: isNeeded ? 'AlwaysAllow' : 'IfHealthyBudget',
      selector: { matchLabels: selectorOf(app.name, 'database') },
    },
  });
}

/**
 * Each on a node of its own, where there are so many, and in another zone. Not by topologySpreadConstraints: those that only
 * wish do nothing on nodes without a label for the zone.
 */
function apart(matchLabels: Record<string, string>): Affinity {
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
