/**
 * The NetworkPolicies of an application, which say who may connect to its pods. Pure.
 *
 * Pods of the previous release keep running while the next one is rolled out. The policies therefore select pods by kind
 * and ports by name, so that a release does not cut those off.
 */
import type {
  NetworkPolicyIngressRule,
  NetworkPolicyPeer,
  NetworkPolicyPort,
} from 'kubernetes-types/networking/v1.js';
import type { LabelSelector, LabelSelectorRequirement } from 'kubernetes-types/meta/v1.js';
import { defined } from '@holdfast/base';
import { portsOf, type App, type Service } from '@holdfast/spec';
import { AGENT_COMPONENT } from '../volumes/agent-job.ts';
import { AGENT_PORT } from '../volumes/agent-protocol.ts';
import { NO_DATABASE_LABEL, NO_LEDGER_LABEL } from './access-labels.ts';
import { PREFLIGHT_COMPONENT } from './database-preflight.ts';
import { manifest, type DesiredObject, type ManifestMeta, type ObjectPhase } from './manifest.ts';
import { APP_LABEL, labelsOf, PORTS, selectorOf, SERVICE_LABEL } from './names.ts';

export interface PolicyContext extends Pick<ManifestMeta, 'namespace' | 'owner'> {
  /** Absent if the controller does not run in a pod. */
  readonly controllerNamespace?: string | undefined;
}

interface Policy {
  /** What follows the application's name in the object's name. */
  readonly suffix: string;
  readonly phase: ObjectPhase;
  readonly part: string;
  readonly pods: LabelSelector;
  readonly ingress: NetworkPolicyIngressRule[];
}

const NAME_LABEL = 'app.kubernetes.io/name';
/** The components that run only Holdfast's own code. */
const OWN_COMPONENTS = [
  'router',
  'database',
  'ledger',
  'backup',
  'load',
  AGENT_COMPONENT,
  PREFLIGHT_COMPONENT,
];
/** A service may have a component's name, so this label tells them apart. */
const NO_SERVICE: LabelSelectorRequirement = { key: SERVICE_LABEL, operator: 'DoesNotExist' };

export function networkPolicies(app: App, context: PolicyContext): DesiredObject[] {
  if (app.networkPolicy?.enabled === false) return [];
  const peers = peersOf(app, context.controllerNamespace);
  const { namespace, owner } = context;
  const policies = [
    ...ofComponents(app, peers),
    ...app.services.flatMap((one) => ofService(app, one, peers)),
  ];
  return policies.map(({ suffix, phase, part, pods, ingress }) => ({
    phase,
    part,
    manifest: manifest(
      'networking.k8s.io/v1 NetworkPolicy',
      // No application has a dot in its name, so two Apps never claim the same policy.
      `${app.name}.${suffix}`,
      { namespace, labels: labelsOf(app.name, 'network'), ...defined({ owner }) },
      // The API server drops an empty list, which would then count as drift.
      { spec: { podSelector: pods, policyTypes: ['Ingress'], ...(ingress.length > 0 && { ingress }) } },
    ),
  }));
}

interface Peers {
  readonly controller: NetworkPolicyPeer[];
  readonly monitoring: NetworkPolicyPeer[];
  readonly instances: NetworkPolicyPeer[];
  /** The pods that run the user's code: instances, scheduled jobs, `holdfast run` and migrations. */
  readonly workloads: NetworkPolicyPeer[];
  readonly components: (...names: string[]) => NetworkPolicyPeer[];
}

function peersOf({ name, networkPolicy }: App, controllerNamespace: string | undefined): Peers {
  const instances = [{ podSelector: allInstances(name) }];
  const commands = podsOf(name, NO_SERVICE, { key: NAME_LABEL, operator: 'NotIn', values: OWN_COMPONENTS });
  const controllerPods = {
    matchLabels: { [NAME_LABEL]: 'holdfast', 'app.kubernetes.io/component': 'controller' },
  };
  return {
    controller:
      controllerNamespace === undefined
        ? []
        : [{ ...inNamespace(controllerNamespace), podSelector: controllerPods }],
    monitoring: (networkPolicy?.monitoringNamespaces ?? []).map(inNamespace),
    instances,
    workloads: [...instances, { podSelector: commands }],
    components: (...names) => [{ podSelector: componentPods(name, ...names) }],
  };
}

/** These are applied with the database, before any pod exists. */
function ofComponents({ name, database, ledger, backup }: App, peers: Peers): Policy[] {
  const { controller, monitoring, instances, workloads, components } = peers;
  const policy = (suffix: string, pods: LabelSelector, ...ingress: NetworkPolicyIngressRule[][]): Policy => ({
    suffix,
    phase: 'database',
    part: 'router',
    pods,
    ingress: ingress.flat(),
  });
  const isManaged = database !== undefined && database.topology !== 'external';
  const withAccount = without(NO_DATABASE_LABEL, workloads);
  const ofDatabase = policy(
    'database',
    componentPods(name, 'database'),
    allow(
      [...withAccount, ...components('database', 'ledger', 'backup', 'load', PREFLIGHT_COMPONENT)],
      [PORTS.database, PORTS.databaseReads, PORTS.databasePrimary],
    ),
    // An SQL proxy follows the agents, and connects to the servers themselves.
    allow(withAccount, [PORTS.member, PORTS.state]),
    allow(components('database'), [PORTS.member, PORTS.group, PORTS.transfer]),
    allow(
      [...components('database', 'backup', PREFLIGHT_COMPONENT), ...controller, ...monitoring],
      [PORTS.state],
    ),
  );
  const ofLedger = policy(
    'ledger',
    componentPods(name, 'ledger'),
    allow(
      [...without(NO_LEDGER_LABEL, workloads), ...components('ledger', 'load'), ...controller, ...monitoring],
      [PORTS.ledger],
    ),
  );
  const ofAgents = policy(
    'volume-agents',
    componentPods(name, AGENT_COMPONENT),
    allow(components('backup'), [AGENT_PORT]),
  );
  return [
    policy(
      'router',
      componentPods(name, 'router'),
      [{ ports: tcp([PORTS.service, PORTS.ingress, PORTS.tls]) }],
      allow(components('router'), [PORTS.pins]),
      allow([...components('router'), ...instances, ...controller, ...monitoring], [PORTS.state]),
    ),
    policy(
      'services',
      allInstances(name),
      allow([...components('router'), ...workloads, ...controller, ...monitoring], ['http']),
      allow([...workloads, ...controller], ['tcp']),
      allow(controller, ['drain']),
      allow([...controller, ...monitoring], isManaged ? [PORTS.proxyMetrics] : []),
    ),
    ...(isManaged ? [{ ...ofDatabase, part: 'database' }] : []),
    ...(ledger === undefined ? [] : [{ ...ofLedger, part: 'ledger' }]),
    ...(backup === undefined ? [] : [{ ...ofAgents, part: 'backup' }]),
    // This comes last, so that turning policies on for a running application never blocks what the others allow.
    policy('deny', podsOf(name)),
  ];
}

/** Returns a policy for a service with handoff or further ports. */
function ofService(app: App, service: Service, { controller, monitoring, workloads }: Peers): Policy[] {
  const pods = { matchLabels: selectorOf(app.name, service.name, service.name) };
  const ports = portsOf(service);
  const published = ports.filter(({ publish }) => publish !== undefined).map(({ name }) => name);
  const internal = ports
    .filter(({ isMain, publish }) => !isMain && publish === undefined)
    .map(({ name }) => name);
  const ingress = [
    ...(published.length === 0 ? [] : [{ ports: tcp(published) }]),
    ...allow([...workloads, ...monitoring], internal),
    // It repeats a failing probe, to report the response.
    ...allow(controller, service.health.portName === undefined ? [] : [service.health.portName]),
    ...allow(
      [{ podSelector: pods }, ...controller],
      service.stateful?.handoff === true ? [PORTS.sessions] : [],
    ),
  ];
  if (ingress.length === 0) return [];
  return [{ suffix: `service-${service.name}`, phase: 'database', part: service.name, pods, ingress }];
}

/** In a rule, an empty list means "all", so a rule without peers or ports is left out. */
function allow(from: NetworkPolicyPeer[], ports: readonly (number | string)[]): NetworkPolicyIngressRule[] {
  return from.length === 0 || ports.length === 0 ? [] : [{ from, ports: tcp(ports) }];
}

function without(key: string, peers: readonly NetworkPolicyPeer[]): NetworkPolicyPeer[] {
  return peers.map(({ podSelector }) => ({
    podSelector: {
      ...podSelector,
      matchExpressions: [...(podSelector?.matchExpressions ?? []), { key, operator: 'DoesNotExist' }],
    },
  }));
}

function tcp(ports: readonly (number | string)[]): NetworkPolicyPort[] {
  return ports.map((port) => ({ port, protocol: 'TCP' }));
}

function podsOf(app: string, ...matchExpressions: LabelSelectorRequirement[]): LabelSelector {
  return { matchLabels: { [APP_LABEL]: app }, ...(matchExpressions.length > 0 && { matchExpressions }) };
}

function allInstances(app: string): LabelSelector {
  return podsOf(app, { key: SERVICE_LABEL, operator: 'Exists' });
}

function componentPods(app: string, ...names: string[]): LabelSelector {
  return podsOf(app, NO_SERVICE, { key: NAME_LABEL, operator: 'In', values: names });
}

function inNamespace(name: string): NetworkPolicyPeer {
  return { namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': name } } };
}
