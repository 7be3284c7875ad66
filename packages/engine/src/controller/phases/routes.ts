/**
 * The routes phase on a machine starts or reloads HAProxy, decides which instances it has as servers, and plans the
 * owner tables. Pure.
 */
import { isDeepStrictEqual } from 'node:util';
import { keepsUsers, type BackendSpec } from '@holdfast/router/config';
import { hasSameAddress, planServers, serverStateOf, type DesiredBackendServer } from '@holdfast/router/plan';
import type { OwnerTable } from '@holdfast/router/tables';
import { listeningServices, type Service } from '@holdfast/spec';
import { backendsOf } from '../../platform/app-backends.ts';
import { routedInstances, routedVersions } from '../../platform/routed-instances.ts';
import type { InstanceObservation, RouterObservation } from '../../platform/observation.ts';
import type { MachineStep, ProcessStep } from '../../platform/step.ts';
import type { PhaseInput, PhasePlan, Waiting } from '../phase.ts';
import { planOwners } from './owners.ts';
import { HANDOFF_PACES, planSessions, unsettledSessions } from './sessions.ts';
import { servingOf, versionSplits, withServing } from '../../release/serving.ts';

export function planRoutes(input: PhaseInput): PhasePlan<MachineStep> {
  const routes = planRouter(input);
  if (servingOf(input.desired).idle !== undefined) return routes;
  const services = input.desired.active?.app.services ?? [];
  const usesHandoff = services.filter(({ stateful }) => stateful?.handoff === true);
  const sessions = usesHandoff.flatMap((service) => planSessions(service, input, HANDOFF_PACES.machine));
  const unsettled = usesHandoff.flatMap((service) => unsettledSessions(service, input));
  return { steps: [...routes.steps, ...sessions], waiting: [...routes.waiting, ...unsettled] };
}

function planRouter(input: PhaseInput): PhasePlan<MachineStep> {
  const { desired, observed } = input;
  const structure = desired.active && withServing(desired.active, servingOf(desired)).structure;
  const wait = (reason: string): Waiting => ({ part: 'router', reason });
  if (structure === undefined) return { steps: [], waiting: [wait('waits for the services')] };
  const { state, problem } = observed.router;
  switch (state) {
    case 'absent':
      return { steps: [{ kind: 'start-router', structure }], waiting: [wait(problem ?? 'starting')] };
    case 'starting':
    case 'failed':
      return { steps: [], waiting: [wait(problem ?? 'starting')] };
    case 'ready':
      return observed.router.structure === structure
        ? planBackends(input)
        : { steps: [{ kind: 'reload-router', structure }], waiting: [wait('reloading its configuration')] };
  }
}

function planBackends(input: PhaseInput): PhasePlan<MachineStep> {
  const { steps, waiting } = planCertificates(input.observed.router);
  const app = input.desired.active?.app;
  if (app === undefined) return { steps, waiting };
  const backends = backendsOf(app, versionSplits(app, servingOf(input.desired)));
  const ofServices = listeningServices(app).flatMap((service) => {
    const backend = backends.find((one) => one.service === service.name);
    return backend === undefined ? [] : planBackend(service, backend, input);
  });
  return { steps: [...steps, ...planVersions(backends, input), ...ofServices], waiting };
}

type Backend = Omit<BackendSpec, 'servers'>;

function planVersions(backends: readonly Backend[], { observed }: PhaseInput): MachineStep[] {
  const versions = routedVersions(backends, observed.instances);
  return isDeepStrictEqual(versions, observed.router.versions ?? {})
    ? []
    : [{ kind: 'set-versions', versions }];
}

const STEP_OF = { add: 'route-instance', drain: 'drain-instance', undrain: 'undrain-instance' } as const;

function planBackend(service: Service, backend: Backend, input: PhaseInput): MachineStep[] {
  const { name, stateful } = service;
  const instances = input.observed.instances.filter((i) => i.service === name);
  const present = input.observed.router.backends[name]?.servers ?? [];
  const unwanted = new Map(instances.map((i) => [i.id, whyUnwanted(i, input.tables[name])]));
  const hasServer = (id: string): boolean => present.some((server) => server.name === id);
  const routed = routedInstances(name, instances);
  const isClosed = (id: string): boolean =>
    routed.some((one) => one.name === id && serverStateOf(one, routed, backend) === 'drain');
  const { changes, removals } = planServers({
    latest: instances
      .filter(({ id }) => unwanted.get(id) === undefined)
      .map((i) => desiredServer(i, hasServer(i.id), isClosed(i.id))),
    present,
    keepsUsers: keepsUsers(backend),
    // An instance with a new address is a new process, so the sticky sessions of the old one must be cleared.
    isSame: hasSameAddress,
  });
  const unroute = (id: string): ProcessStep => {
    const reason = unwanted.has(id) ? (unwanted.get(id) ?? 'it came back elsewhere') : GONE;
    return { kind: 'unroute-instance', id, service: name, reason };
  };
  return [
    ...removals.map((server) => unroute(server.name)),
    ...changes.map(({ kind, server }) => ({ kind: STEP_OF[kind], id: server.name, service: name })),
    ...(stateful?.handoff === false ? planOwners(service, instances, input) : []),
  ];
}

const GONE = 'it is gone';

/** Returns the reason why the instance must be removed from HAProxy, or undefined when it may stay. */
function whyUnwanted(
  { id, state, session }: InstanceObservation,
  table: OwnerTable | undefined,
): string | undefined {
  if (state === 'dead') return GONE;
  if (state === 'stopping') return 'it is stopping';
  if (state !== 'unready' || session?.isSilent !== true || table === undefined) return undefined;
  // Requests that are queued at an unresponsive instance would never be answered.
  return table.slots.includes(table.owners.indexOf(id))
    ? undefined
    : 'it is unresponsive, and other instances have its users';
}

/** An instance is added only when it is ready and responsive. */
function desiredServer(
  instance: InstanceObservation,
  hasServer: boolean,
  isClosed: boolean,
): DesiredBackendServer {
  const { id: name, host, port, state, session } = instance;
  const isReady = state === 'ready' && (hasServer || session?.isSilent !== true);
  if (isReady) return { name, host, port, state: 'ready' };
  if (!hasServer || (state !== 'leaving' && state !== 'unready'))
    return { name, host, port, state: 'unchanged' };
  return { name, host, port, state: isClosed ? 'drain' : 'ready' };
}

/**
 * Plans the router's certificates on a machine: new ones are loaded, and those that are due are ordered. The
 * application waits for a host's first order, but not for a retry or a renewal.
 */
function planCertificates(router: RouterObservation): PhasePlan<MachineStep> {
  const { hasNewCertificate, certificateToOrder: host, awaitedCertificate: awaited } = router;
  const waiting =
    awaited === undefined ? [] : [{ part: 'router', reason: `ordering a certificate for ${awaited}` }];
  if (hasNewCertificate === true) return { steps: [{ kind: 'renew-certificate' }], waiting };
  return { steps: host === undefined ? [] : [{ kind: 'order-certificate', host }], waiting };
}
