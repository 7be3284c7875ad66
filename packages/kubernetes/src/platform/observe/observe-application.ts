/**
 * Builds the observation of an application on Kubernetes from a snapshot of the cluster and from requests to its
 * routers.
 */
import { defined, nonEmpty } from '@holdfast/base';
import { hostAndPort } from '@holdfast/base/network';
import {
  blockedDatabase,
  databaseOf,
  primaryGapOf,
  sideBySide,
  sideOf,
  switchoverOf,
  type DatabaseMember,
  type DatabaseObservation,
  type InstanceObservation,
  type Observation,
  type RolloutObservation,
} from '@holdfast/engine/platform';
import type { LoadSampler } from '@holdfast/engine/watchers';
import { parseConnectionUrl } from '@holdfast/mariadb';
import { failoverStatus } from '@holdfast/mariadb-ha/cluster';
import { comparisonStatus } from '@holdfast/mariadb-ha/status';
import { hasSeveralServers } from '@holdfast/mariadb/options';
import type { OwnerTable } from '@holdfast/router/tables';
import type { App, Service } from '@holdfast/spec';
import type { AppSessions } from '../handoff/app-sessions.ts';
import type { AppRef, ClusterView } from '../cluster-view.ts';
import { observeJobs } from '../jobs/observe-jobs.ts';
import { ANNOTATIONS, databaseServers, namesOf, PORTS, SERVICE_LABEL, canaryName } from '../objects/names.ts';
import type { ClusterResolvedApp } from '../objects/resolved-app.ts';
import { progressDeadline } from '../objects/service-objects.ts';
import { missingUserObject, type FindUserObject } from '../objects/user-objects.ts';
import { databaseClaim, impossibleChange } from './claim-change.ts';
import type { ConfirmedRouters } from '../routers/confirmed-routers.ts';
import type { AgentReport, FetchAgentReport } from '../database/single-agents.ts';
import type { FillingVolumes } from '../database/volume-watch.ts';
import { nodePortUrl } from './node-port-url.ts';
import { unresponsiveContainers } from './unresponsive-containers.ts';
import type { UnreadyProbes } from './unready-probes.ts';
import type { ReconcileCache } from '../reconcile-cache.ts';
import { tokenSecret, type ConnectRouters, type RouterStates } from '../routers/router-states.ts';
import {
  unreachableNodes,
  zonesOf,
  type Condition,
  type ConfigMap,
  type Deployment,
  type Node,
  type PersistentVolumeClaim,
  type Pod,
  type Secret,
} from './kinds.ts';
import { heldSuccessor, heldVolume } from './lost-node.ts';
import { observeBackup } from './observe-backup.ts';
import { observeDatabase, readySince } from './observe-database.ts';
import { observeInstances } from './observe-instances.ts';
import { observeLoad } from './observe-load.ts';
import { observeAllMigrations } from './observe-databases.ts';
import { observeObjects } from './observe-objects.ts';
import {
  leaseInEffect,
  membersChange,
  failoverReadinessOf,
  runsSingleServer,
  singleWaitsForZones,
} from './observe-members.ts';
import { observeRedundancy } from './observe-redundancy.ts';
import { observeRollout, withProgressDeadline, withRefusedPods } from './observe-rollout.ts';
import { observeRouter } from './observe-router.ts';
import { observeScaling } from './observe-scaling.ts';
import { observePreflight } from './observe-preflight.ts';
import { hasNewSettings, recordMap } from './observe-settings.ts';
import { observeUsers } from './observe-users.ts';
import { expectedRouting, servingRouters } from '../routers/routing-lag.ts';
import { unmetRequest, oneNodeWarnings, storageIn } from '../volumes/volume-problems.ts';
import { componentState, type ComponentInput } from './component-state.ts';
import { refusalOf } from './pod-refusal.ts';
import { observeEventHold, observeOpenToUsers } from './observe-maintenance.ts';
import { awaitsOldVersion, awaitsOtherServices, occupantsOf } from '../objects/recreate.ts';
import { workloadKind } from '../objects/workload-kind.ts';

export interface ApplicationInput extends AppRef {
  readonly view: ClusterView;
  readonly uid: string;
  readonly desired: ClusterResolvedApp;
  readonly active: ClusterResolvedApp;
  readonly scale: Readonly<Record<string, number>>;
  readonly tables: Readonly<Record<string, OwnerTable>>;
  /** The last reported epoch of each owner table. The replacement of a deleted table continues from there. */
  readonly lastEpochs: Readonly<Record<string, number>>;
  /** See `ANNOTATIONS.migrated`. */
  readonly migrated?: string | undefined;
  readonly now: number;
  readonly routers: ConnectRouters;
  readonly confirmed: ConfirmedRouters;
  /** The latest report from the agent of a single-server database. */
  readonly agent?: AgentReport | undefined;
  readonly askAgent?: FetchAgentReport | undefined;
  readonly filling?: FillingVolumes | undefined;
  readonly probes?: UnreadyProbes | undefined;
  /** The App's last reported `DatabaseReady` condition. */
  readonly databaseReady?: Condition | undefined;
  /** A description of what is wrong with the routers' certificates or their Gateway. */
  readonly routerProblem?: string | undefined;
  readonly clusterWarnings?: readonly string[] | undefined;
  readonly userObjects?: FindUserObject;
  readonly sessions: AppSessions;
  readonly loadLooks: LoadSampler;
  readonly computed: ReconcileCache;
}

export async function observeApplication(input: ApplicationInput): Promise<Observation> {
  const { view, namespace, name, active, scale, now } = input;
  const nodes = view.all<Node>('Node');
  const silent = unreachableNodes(nodes);
  const zones = zonesOf(nodes);
  const pods = view.of<Pod>('Pod', input);
  const token = view.get<Secret>('Secret', { namespace, name: tokenSecret(name) });
  const probed = input.probes?.of(pods);
  const seen = observeInstances({
    app: active.app,
    pods,
    silent,
    users: {},
    probed,
  });
  const states = input.routers(pods, token);
  const users = await observeUsers(seen, active.app, scale, states);
  const withUsers = seen.map((instance) => {
    const zone = zones.get(instance.node ?? '');
    return { ...instance, ...defined({ users: users[instance.id], zone }) };
  });
  const tokens = sessionTokens(active.app, view.get('Secret', { namespace, name: namesOf(name).sessions }));
  const { instances, handOvers } = await input.sessions.observe({ instances: withUsers, pods, tokens });
  const deployment = (of: string): Deployment | undefined => view.get('Deployment', { namespace, name: of });
  const database = databaseObservation(input, pods, silent);
  const facts = { instances, database, occupants: occupantsOf(active, view, input) };
  const rollouts = active.app.services.map(
    (service) => [service.name, rolloutOf(input, service, facts)] as const,
  );
  const deployments = { router: deployment(namesOf(name).router), ledger: deployment(namesOf(name).ledger) };
  const router = observeRouter({
    ...input,
    deployment: deployments.router,
    pods,
    silent,
    instances,
  });
  const serving = servingRouters(pods, silent);
  const service = view.get('Service', { namespace, name: namesOf(name).router });
  const load = await observeLoad({
    app: active.app,
    instances,
    routers: serving,
    states,
    looks: input.loadLooks,
  });
  const lacks = router.state === 'ready' ? await routerLag(input, { instances, serving, states }) : [];
  const servers = { record: recordMap(view, input), members: database.members };
  const [openToUsers, events] = await Promise.all([
    active.serving?.maintenance && observeOpenToUsers({ pods, silent }, active.structure, states),
    observeEventHold({ pods, silent }, servers, input.askAgent),
  ]);
  return {
    now,
    instances,
    handOvers,
    database: { ...database, ...defined({ events }) },
    redundancy: observeRedundancy({
      database,
      deployments,
      pods,
      nodes,
      tied: oneNodeWarnings(active.app, storageIn(view, input)),
      clusterWarnings: input.clusterWarnings,
    }),
    ...defined({
      ledger: ledgerObservation(input, pods, silent),
      load,
      unresponsive: nonEmpty(unresponsiveContainers(pods, probed)),
      volumeProblem: unmetRequest(input.desired.app, storageIn(view, input)),
      jobs: observeJobs(active.app, view, input, { pods, silent, now }),
      backup: observeBackup(input.desired.app, view, { namespace, name }, now),
    }),
    migrations: observeAllMigrations(
      { desired: input.desired.app, active: input.active.app },
      input.migrated,
      input,
    ),
    router: {
      ...router,
      ...defined({ url: nodePortUrl(active.app, { service, nodes, routers: serving }) }),
      ...defined({ problem: [input.routerProblem, router.problem].filter(Boolean).join('; ') || undefined }),
      ...defined({ openToUsers }),
      lacks,
    },
    objects: observeObjects(input),
    rollouts: Object.fromEntries(rollouts),
    scaling: observeScaling(active.app, (service) =>
      view.get('HorizontalPodAutoscaler', { namespace, name: namesOf(name).service(service) }),
    ),
  };
}

interface RolloutFacts {
  readonly instances: readonly InstanceObservation[];
  readonly database: DatabaseObservation;
  readonly occupants: ReturnType<typeof occupantsOf>;
}

function rolloutOf(input: ApplicationInput, service: Service, facts: RolloutFacts): RolloutObservation {
  const { view, active } = input;
  const rollout = unlessFirstStarts(workloadRollout(input, service, facts), service, active, facts);
  if (rollout.state === 'absent' || !Object.hasOwn(facts.occupants, service.name)) return rollout;
  const revisionOf = (name: string): string | undefined => active.templates[name];
  const isWaiting =
    awaitsOldVersion(service, revisionOf(service.name), facts.occupants) ||
    awaitsOtherServices(service.name, active.serving?.closed ?? [], facts.occupants, revisionOf);
  const pods = view
    .of<Pod>('Pod', input)
    .filter(({ metadata }) => metadata.labels?.[SERVICE_LABEL] === service.name);
  const lost = heldSuccessor(pods, view);
  // Kubernetes reports the rollout of a workload without replicas as complete, so that must be ruled out first.
  if (isWaiting)
    return { ...rollout, state: 'changing', problem: lost ?? 'waits until its old instances have stopped' };
  return lost === undefined || rollout.state === 'complete' ? rollout : { ...rollout, problem: lost };
}

/** A workload's status may arrive before that of its first pod, and it gets its other replicas only then. */
function unlessFirstStarts(
  rollout: RolloutObservation,
  { name, changesSchema }: Service,
  { templates }: ClusterResolvedApp,
  { instances }: RolloutFacts,
): RolloutObservation {
  if (changesSchema !== true || rollout.state !== 'complete' || rollout.replicas === 0) return rollout;
  const own = instances.filter(({ service, template }) => service === name && template === templates[name]);
  if (own.some(({ state }) => state === 'ready')) return rollout;
  return {
    ...rollout,
    state: 'changing',
    problem: 'one instance starts first, because it may change the schema',
  };
}

function workloadRollout(
  { view, namespace, name, now, userObjects, active }: ApplicationInput,
  service: Service,
  { instances, database }: RolloutFacts,
): RolloutObservation {
  const { part, own } = releasedPart(service, active, instances);
  const kind = workloadKind(service);
  const live = view.get<Deployment>(kind, { namespace, name: namesOf(name).service(part) });
  const workload =
    live && kind === 'StatefulSet' ? withProgressDeadline(live, progressDeadline(service), own, now) : live;
  const missing = userObjects && missingUserObject(service, userObjects);
  // A pod that lacks a file looks like one that waits for its image, but gets no extra time.
  const waiting =
    missing === undefined
      ? own
      : own.map((instance) => defined({ ...instance, waitsForCluster: undefined }) as InstanceObservation);
  const rollout = observeRollout(workload, waiting, now, database);
  if (rollout.state === 'complete') return rollout;
  const all = view.of<Pod>('Pod', { namespace, name });
  const pods = all.filter(({ metadata }) => metadata.labels?.[SERVICE_LABEL] === service.name);
  return {
    ...withRefusedPods(rollout, live, all, now),
    ...defined({ problem: missing ?? refusalOf(live) ?? heldVolume(pods, view) }),
  };
}

/** Returns the name and the instances of the workload that has the service's active version. */
function releasedPart(
  { name }: Service,
  { serving }: ClusterResolvedApp,
  instances: readonly InstanceObservation[],
): { part: string; own: InstanceObservation[] } {
  const both = sideBySide(serving, name);
  const own = instances.filter(({ service }) => service === name);
  if (both?.runsNew !== true) return { part: name, own };
  return { part: canaryName(name), own: own.filter((one) => sideOf(both, one) === 'new') };
}

function ledgerObservation(
  { view, namespace, name, active }: ApplicationInput,
  pods: readonly Pod[],
  silent: ReadonlySet<string>,
): Observation['ledger'] {
  const ref = { namespace, name: namesOf(name).ledger };
  return observeLedger(
    active.app,
    { deployment: view.get('Deployment', ref), pods, silent },
    view.get('ConfigMap', ref),
  );
}

/** Returns the token of each service with handoff. */
function sessionTokens(
  { services }: App,
  secret: Secret | undefined,
): Readonly<Record<string, string | undefined>> {
  const tokens = services.flatMap(({ name, stateful }) => {
    if (stateful?.handoff !== true) return [];
    const text = secret?.data?.[name];
    return [[name, text === undefined ? undefined : Buffer.from(text, 'base64').toString()] as const];
  });
  return Object.fromEntries(tokens);
}

interface RoutingInput {
  readonly instances: readonly InstanceObservation[];
  readonly serving: readonly Pod[];
  readonly states: RouterStates;
}

async function routerLag(
  { namespace, name, active, tables, confirmed }: ApplicationInput,
  { instances, serving, states }: RoutingInput,
): Promise<readonly string[]> {
  if (serving.length === 0) return ['no router is ready'];
  return confirmed.lacks({
    app: `${namespace}/${name}`,
    routers: serving,
    expected: expectedRouting(active, tables, instances),
    ask: (router) => states.state(router),
  });
}

function databaseObservation(
  input: ApplicationInput,
  pods: readonly Pod[],
  silent: ReadonlySet<string>,
): DatabaseObservation {
  const { view, namespace, name, desired } = input;
  const { database } = desired.app;
  if (database === undefined) return { state: 'none' };
  // The controller never connects to an external database, so it is assumed to be ready.
  if (database.topology === 'external') return { state: 'ready', ...externalAddress(database) };
  const address = `${namesOf(name).database}:${PORTS.database}`;
  const lease = leaseInEffect(desired.app, view, input);
  const trial = observePreflight(input, silent);
  const isSingle = servesAlone(input, trial);
  const isPrimary = (id: string): boolean => isSingle || (lease?.primary === id && lease.state === 'active');
  const hasDefaultStorage = database.storageClass !== undefined || hasDefaultClass(view);
  const servers = databaseServers(desired.app)
    .slice(0, isSingle ? 1 : undefined)
    .map(({ pod: id, claim }) => ({
      id,
      role: isPrimary(id) ? ('primary' as const) : ('replica' as const),
      pod: pods.find(({ metadata }) => metadata.name === id),
      claim: view.get<PersistentVolumeClaim>('PersistentVolumeClaim', { namespace, name: claim }),
    }));
  const members = servers.map((one) => {
    const ip = isSingle ? undefined : one.pod?.status?.podIP;
    const own = ip === undefined ? address : hostAndPort(ip, PORTS.member);
    const member = observeDatabase({ ...one, address: own, silent, hasDefaultStorage, agent: input.agent });
    return { ...member, ...warningsOf(one, input) };
  });
  const problems = servers.map(({ claim }) =>
    impossibleChange(databaseClaim(database), claim, view.all('StorageClass')),
  );
  const primary = servers.find(({ role }) => role === 'primary');
  return {
    ...databaseOf(members),
    ...(primary === undefined
      ? { problem: noPrimary(members) }
      : { readySince: readySince(primary.pod, input.databaseReady, input.now) }),
    ...switchoverOf(isSingle ? undefined : lease, members, primaryGapOf(input.databaseReady), input.now),
    ...blockedDatabase(lease?.blocked),
    address,
    ...membersChange(desired.app, view, input),
    ...(hasNewSettings(input, view, input) ? { hasNewSettings: true } : {}),
    ...defined({
      volumeProblem: problems.find(Boolean),
      trial,
      comparison: hasSeveralServers(desired.app.database) ? comparisonStatus(lease) : undefined,
      ...failoverStatus(lease, input.now),
      outlook: failoverReadinessOf(desired.app, view, input),
    }),
  };
}

/** All servers have the same databases, so only the primary's warnings about them are shown. */
function warningsOf(
  { pod, role }: { readonly pod: Pod | undefined; readonly role: DatabaseMember['role'] },
  { filling = {} }: ApplicationInput,
): Pick<DatabaseMember, 'warnings'> {
  const { warnings: ofVolume = [], databaseWarnings = [] } = filling[pod?.status?.podIP ?? ''] ?? {};
  const warnings = [...ofVolume, ...(role === 'primary' ? databaseWarnings : [])];
  return warnings.length === 0 ? {} : { warnings };
}

/** A failed check or a missing zone can hold back a change from one server to several. The single server keeps serving meanwhile. */
function servesAlone(input: ApplicationInput, trial: DatabaseObservation['trial']): boolean {
  if (input.desired.app.database?.topology === 'single') return true;
  if (singleWaitsForZones(input.desired.app, input.view, input)) return true;
  return trial?.problem !== undefined && runsSingleServer(input.view, input);
}

function noPrimary(members: readonly DatabaseMember[]): string {
  const causes = members.flatMap(({ id, problem }) => (problem === undefined ? [] : [`${id}: ${problem}`]));
  return ['no primary has been elected yet', ...causes].join('; ');
}

function externalAddress(database: App['database']): { address?: string } {
  if (database?.topology !== 'external' || database.url.kind !== 'value') return {};
  const { host, port } = parseConnectionUrl(database.url.value);
  return { address: hostAndPort(host, port) };
}

function hasDefaultClass(view: ClusterView): boolean {
  return view
    .all('StorageClass')
    .some(({ metadata }) => metadata.annotations?.['storageclass.kubernetes.io/is-default-class'] === 'true');
}

function observeLedger(
  { name, ledger }: App,
  component: ComponentInput,
  checkpoints: ConfigMap | undefined,
): Observation['ledger'] {
  if (ledger === undefined) return undefined;
  const address = `${namesOf(name).ledger}:80`;
  // The standby stays ready when the leader halts, so the Deployment does not show a halt.
  const halt = checkpoints?.metadata.annotations?.[ANNOTATIONS.ledgerHalt];
  if (halt !== undefined) return { state: 'failed', address, problem: halt };
  return { ...componentState('ledger', component), address };
}
