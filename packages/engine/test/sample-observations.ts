/** Observations and statuses for unit tests, which then state only what matters to them. */
import type { InstanceObservation, Observation } from '../src/platform/observation.ts';
import type { InstanceStatus, Status } from '../src/platform/status.ts';

/** Returns a ready instance. Its service and ordinal follow from an id such as `web-2`. */
export function sampleInstance(id: string, over: Partial<InstanceObservation> = {}): InstanceObservation {
  const [service = id, ordinal = 1] = id.split('-');
  const identity = { id, service, ordinal: Number(ordinal), incarnation: id, template: 't' };
  const health = { since: 0, startedAt: 0, failures: 0, hung: false, signalled: false, failed: false };
  return { ...identity, ...health, state: 'ready', host: '127.0.0.1', port: 1, ...over };
}

/** Returns an application with a ready router, and without instances or a database. */
export function sampleObservation(over: Partial<Observation> = {}): Observation {
  return {
    now: 0,
    database: { state: 'none' },
    migrations: { state: 'none', applied: 0, pending: 0 },
    instances: [],
    router: { state: 'ready', since: 0, backends: {} },
    ...over,
  };
}

export function readyInstance(id: string, over: Partial<InstanceStatus> = {}): InstanceStatus {
  const health = { state: 'ready', since: 0, failures: 0, failed: false };
  return { id, pid: null, address: `${id}:8080`, incarnation: id, ...health, ...over };
}

/** A ready application without services or a database. */
export const BARE_STATUS: Status = {
  name: 'shop',
  url: null,
  state: 'ready',
  services: [],
  database: { topology: 'none', state: 'none' },
  migrations: { state: 'none', applied: 0, pending: 0 },
  router: { state: 'ready' },
  waiting: [],
};
