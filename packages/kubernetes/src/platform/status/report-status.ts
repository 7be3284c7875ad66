/** Writes an App's status when it has changed. */
import { defined, valueAt } from '@holdfast/base';
import { version } from '@holdfast/base/processes';
import type { KubeClient } from '@holdfast/kube';
import { ANNOTATIONS } from '../objects/names.ts';
import { differenceOf } from '../observe/difference.ts';
import type { AppObject, Condition } from '../observe/kinds.ts';

/** A condition without `lastTransitionTime`, which is derived from the previous status. */
export type NewCondition = Omit<Condition, 'lastTransitionTime'>;

export interface NewStatus {
  readonly conditions: readonly NewCondition[];
  /** All other fields, as `holdfast status` shows them. */
  readonly detail: Readonly<Record<string, unknown>>;
}

/**
 * @returns whether the status was written
 * @throws a conflict when the App has changed since it was read
 */
export async function reportStatus(
  client: KubeClient,
  app: AppObject,
  { conditions, detail }: NewStatus,
  now: number,
): Promise<boolean> {
  const before = (app.status?.['conditions'] ?? []) as readonly Condition[];
  const status = {
    ...detail,
    services: withEpochs(detail['services'], app.status?.['services']),
    migrations: withCounts(detail['migrations'], app.status?.['migrations']),
    observedGeneration: app.metadata.generation ?? 0,
    ...defined({ observedRecreate: app.metadata.annotations?.[ANNOTATIONS.recreate] }),
    controllerVersion: version(),
    conditions: conditions.map((condition) => dated(condition, before, now)),
  };
  if (isSame(status, app.status)) return false;
  await client.replaceStatus({ ...app, status });
  return true;
}

/** Keeps the last reported epoch while an owner table is lost, so that the next table can continue from it. */
function withEpochs(services: unknown, before: unknown): readonly object[] {
  const reported = listOf(before);
  if (services === undefined) return reported;
  return listOf(services).map((service) => {
    const epoch = reported.find(({ name }) => name === service.name)?.epoch;
    return epoch === undefined ? service : { epoch, ...service };
  });
}

interface Migrations {
  readonly state?: unknown;
  readonly applied?: number;
  readonly pending?: number;
}

/**
 * Only the Job's pod reports how many files an image has. The counts are kept after that pod is gone, and omitted if
 * they were never known.
 */
function withCounts(next: unknown, before: unknown): unknown {
  const { applied = 0, pending = 0, ...rest } = (next ?? {}) as Migrations;
  if (rest.state !== 'applied' || applied + pending > 0) return next;
  const migrations = (before ?? {}) as Migrations;
  return migrations.state === 'applied'
    ? { ...rest, ...defined({ applied: migrations.applied, pending: migrations.pending }) }
    : rest;
}

function listOf(services: unknown): readonly { readonly name?: unknown; readonly epoch?: unknown }[] {
  return Array.isArray(services) ? services : [];
}

function dated(condition: NewCondition, before: readonly Condition[], now: number): Condition {
  const last = before.find(({ type }) => type === condition.type);
  const isSameState = last?.status === condition.status && last.lastTransitionTime !== undefined;
  const lastTransitionTime = isSameState
    ? (last.lastTransitionTime ?? '')
    : new Date(now).toISOString().replace(/\.\d+Z$/, 'Z');
  return { ...condition, lastTransitionTime };
}

/** Compares in both directions, because a removed condition or instance is also a change. */
function isSame(next: object, before: object | undefined): boolean {
  const status = withoutCounts(next, before);
  const live = withoutCounts(before, before);
  if (JSON.stringify(status) === JSON.stringify(live ?? {})) return true;
  return differenceOf(status, live) === undefined && differenceOf(live, status) === undefined;
}

interface Counted {
  readonly name?: unknown;
  readonly copies?: object;
  readonly instances?: readonly CountedInstance[];
}

interface CountedInstance {
  readonly id?: unknown;
  readonly sessions?: number;
}

/**
 * Masks the counters that change with every session write. They are only written along with another change, because
 * each status write triggers another reconciliation.
 */
function withoutCounts(status: object | undefined, reported: object | undefined): object | undefined {
  const services = countedIn(status);
  if (services.length === 0) return status;
  const instances = countedIn(reported).flatMap((service) => service.instances ?? []);
  return { ...status, services: services.map((service) => roughly(service, instances)) };
}

function countedIn(status: object | undefined): readonly Counted[] {
  const services = valueAt(status, 'services');
  return Array.isArray(services) ? (services as readonly Counted[]) : [];
}

function roughly(service: Counted, reported: readonly CountedInstance[]): object {
  const { copies, instances } = service;
  return {
    ...service,
    ...defined({
      copies: copies && { ...copies, pending: 0 },
      instances: instances?.map((instance) => withReportedSessions(instance, reported)),
    }),
  };
}

/** A session count within 20% of the reported one counts as unchanged. */
function withReportedSessions(
  instance: CountedInstance,
  reported: readonly CountedInstance[],
): CountedInstance {
  const { id, sessions } = instance;
  const before = reported.find((one) => one.id === id)?.sessions;
  if (sessions === undefined || before === undefined) return instance;
  return Math.abs(sessions - before) > before / 5 ? instance : { ...instance, sessions: before };
}
