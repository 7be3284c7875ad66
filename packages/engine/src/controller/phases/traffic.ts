/** Decides whether a draining instance on a machine still has users. Pure. */
import { ASSETS_LINGER_MS } from '@holdfast/router/options';
import type { OwnerTable } from '@holdfast/router/tables';
import { ownsSessions, type Service } from '@holdfast/spec';
import { servingOf, sideBySide, sideOf } from '../../release/serving.ts';
import type { Traffic } from '../../scaling/rollout.ts';
import type { PhaseInput } from '../phase.ts';

/** Returns how many users an instance still has. Without a router there are no requests, but there may be sessions. */
export function traffic(id: string, service: Service, input: PhaseInput): Traffic {
  // TCP connections may last forever, so the instance closes them itself when it is stopped.
  if (service.isTcp) return { drained: input.observed.serviceProxy?.state !== 'outdated', users: 0 };
  // No instance could take the sessions of a closed service, so only its requests are waited for.
  if (servingOf(input.desired).closed?.includes(service.name) === true) {
    const requests = runningRequests({ id, service: service.name }, input.observed);
    return { drained: requests === 0, users: requests };
  }
  const owns = service.stateful?.handoff === true && input.tables[service.name]?.owners.includes(id);
  // While it is an owner, some of its sessions are not yet on enough other instances.
  if (owns === true) return { drained: false, users: sessionsOf(id, input.observed) };
  const routed = routedTraffic(id, service, input);
  return hasLastAssets(id, service, input) ? { ...routed, drained: false } : routed;
}

/** A browser asks for a page's assets a moment after it has got the page, so a version that had users stays that long. */
function hasLastAssets(id: string, { name, stop }: Service, { observed }: PhaseInput): boolean {
  const { router, instances, now } = observed;
  const own = instances.find((instance) => instance.id === id);
  if (own === undefined || router.versions?.[name]?.includes(id) !== true) return false;
  const hadUsers = router.backends[name]?.servers.some(({ served = 0 }) => served > 0) === true;
  const leftAt = Math.max(
    ...instances
      .filter((one) => one.template === own.template && one.service === name)
      .map(({ since }) => since),
  );
  return hadUsers && now - leftAt < Math.min(ASSETS_LINGER_MS, stop);
}

function routedTraffic(id: string, service: Service, input: PhaseInput): Traffic {
  const { observed, tables } = input;
  const backend = observed.router.backends[service.name];
  const server = backend?.servers.find((s) => s.name === id);
  // A router that is running but not responding may still send users there.
  if (server === undefined) return { drained: observed.router.state !== 'starting', users: 0 };
  const requests = runningRequests({ id, service: service.name }, observed);
  if (!ownsSessions(service)) {
    const awaited = observed.router.inProgress?.[id] ?? requests;
    return { drained: server.draining && awaited === 0, users: requests };
  }
  const users = Math.max(server.pins ?? 0, requests);
  const isEmpty = (server.pins !== undefined && users === 0) || isRejected(id, service, input);
  return { drained: isEmpty && isClosed(id, backend?.epoch, tables[service.name]), users };
}

export function runningRequests(
  { id, service }: { readonly id: string; readonly service: string },
  { router }: PhaseInput['observed'],
): number {
  const server = router.backends[service]?.servers.find(({ name }) => name === id);
  return (server?.requests ?? 0) + (router.earlierRequests?.[id] ?? 0);
}

/** For the users of a version that fails, a new session is better than errors until the old one ends. */
function isRejected(id: string, { name }: Service, { desired, observed }: PhaseInput): boolean {
  const both = sideBySide(servingOf(desired), name);
  return (
    both?.isRejected === true &&
    observed.instances.some((one) => one.id === id && sideOf(both, one) === 'new')
  );
}

function sessionsOf(id: string, { instances }: PhaseInput['observed']): number {
  return instances.find((instance) => instance.id === id)?.session?.answer?.sessions ?? 0;
}

/**
 * Whether no new user can arrive: the router uses the current owner table, and that table does not name the instance.
 */
function isClosed(id: string, epoch: number | undefined, table: OwnerTable | undefined): boolean {
  return table !== undefined && table.epoch === epoch && !table.owners.includes(id);
}
