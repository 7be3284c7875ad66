/**
 * Persists the controller's state for one application in a ConfigMap: the active spec, the last known good spec, and
 * the hash of a rejected one. Specs are stored as the user wrote them and parsed like any other. Manual overrides are
 * in the App's annotations, where `kubectl` shows them.
 */
import { defined, orUndefined, UserError } from '@holdfast/base';
import {
  hasNewRecreateRequest,
  type ControllerState,
  type ControllerStateStore,
  type Maintenance,
  type RecreateRequests,
  type Recreation,
  type ReplicaSiteRole,
} from '@holdfast/engine/platform';
import { rolloutRequestsSchema, type RolloutRequests } from '@holdfast/engine/status';
import type { Canaries } from '@holdfast/engine/watchers';
import type { KubeClient, OwnerReference } from '@holdfast/kube';
import type { App, AppSpec } from '@holdfast/spec';
import { unlessEmpty } from '@holdfast/spec/parse';
import { digest, manifest } from '../objects/manifest.ts';
import { ANNOTATIONS, labelsOf, namesOf } from '../objects/names.ts';
import type { AppObject, ConfigMap } from '../observe/kinds.ts';
import { encodeStateData, stateEntryValue } from './state-encoding.ts';

/** The number of known good specs that are kept for `rollback`. */
const HISTORY = 5;

export interface PastRelease {
  /** An RFC 3339 timestamp. */
  readonly at: string;
  readonly spec: AppSpec;
  /** It replaced the release before it without overlap, so a rollback must do the same. */
  readonly wasRecreated?: true;
}

export interface ConfigMapStateInput {
  readonly client: KubeClient;
  readonly object: AppObject;
  /** The parsed `object.spec`, or undefined if it is invalid. */
  readonly desired: App | undefined;
  readonly memory: ConfigMap | undefined;
  readonly owner: OwnerReference;
  readonly now: () => number;
  /**
   * Parses a spec.
   * @throws UserError
   */
  readonly parse: (spec: unknown) => App;
}

export class ConfigMapStateStore implements ControllerStateStore {
  readonly #input: ConfigMapStateInput;
  /** The spec that each application was parsed from. */
  readonly #specs = new Map<App, unknown>();
  readonly #apps = new Map<string, App | undefined>();

  constructor(input: ConfigMapStateInput) {
    this.#input = input;
    if (input.desired !== undefined) this.#specs.set(input.desired, input.object.spec);
  }

  load(): Promise<ControllerState> {
    const { object, memory } = this.#input;
    const active = this.#read('inForce');
    const accepted = this.#read('accepted');
    const refused = stateEntryValue(memory?.data?.['refused']) as
      | { spec: string; reason: string }
      | undefined;
    const recreating = { recreation: recreationIn(memory), recreateRequests: recreateRequestsOf(object) };
    // A version that failed beside the old one may work without it.
    const isRefused =
      refused?.spec !== undefined &&
      refused.spec === digest(object.spec) &&
      !hasNewRecreateRequest(recreating);
    return Promise.resolve({
      ...(active === undefined ? {} : { active }),
      ...(accepted === undefined ? {} : { accepted }),
      ...(isRefused ? { refused: refused.reason } : {}),
      ...this.#contracting(),
      ...rollbackOf(object),
      ...defined({
        ...recreating,
        canaries: canariesIn(memory),
        replicaSite: replicaIn(memory),
        rolloutRequests: rolloutRequestsOf(object),
        maintenance: maintenanceOf(object),
      }),
      scale: scaleOf(object, [this.#input.desired, active]),
      restarts: restartsOf(object),
    });
  }

  async save({
    active,
    accepted,
    refused,
    contracting,
    canaries,
    recreation,
    replicaSite,
  }: ControllerState): Promise<void> {
    const { client, object, memory, owner, now } = this.#input;
    const name = namesOf(object.metadata.name).memory;
    const before = historyOf(memory);
    const last = accepted === undefined ? undefined : this.#specs.get(accepted);
    const isNew = last !== undefined && digest(last) !== digest(before.at(-1)?.spec ?? null);
    const how = isBeingRecreated(recreationIn(memory)) ? { wasRecreated: true } : {};
    const history = isNew ? [...before, { at: new Date(now()).toISOString(), spec: last, ...how }] : before;
    const entries = {
      ...this.#written('inForce', active),
      ...this.#written('accepted', accepted),
      ...defined({
        contracting: JSON.stringify(contracting),
        replica: JSON.stringify(replicaSite),
        canaries: JSON.stringify(unlessEmpty(canaries)),
        recreation: JSON.stringify(recreation),
      }),
      ...(refused === undefined
        ? {}
        : { refused: JSON.stringify({ spec: digest(object.spec), reason: refused }) }),
    };
    const data = encodeStateData({ entries, history: history.slice(-HISTORY) });
    const about = {
      namespace: object.metadata.namespace ?? '',
      owner,
      labels: labelsOf(object.metadata.name, 'controller'),
    };
    const next = manifest('v1 ConfigMap', name, about, { data });
    const version = memory?.metadata.resourceVersion;
    if (version === undefined) await client.create(next);
    else await client.replace({ ...next, metadata: { ...next.metadata, resourceVersion: version } });
  }

  #contracting(): Pick<ControllerState, 'contracting'> {
    const contracting = stateEntryValue(this.#input.memory?.data?.['contracting']);
    return typeof contracting === 'string' ? { contracting } : {};
  }

  /**
   * Returns the same object for equal specs, so that callers can compare the active and the desired application by
   * identity.
   */
  #read(key: 'inForce' | 'accepted'): App | undefined {
    if (!this.#apps.has(key))
      this.#apps.set(key, this.#appOf(stateEntryValue(this.#input.memory?.data?.[key])));
    return this.#apps.get(key);
  }

  #appOf(spec: unknown): App | undefined {
    if (spec === undefined) return undefined;
    const text = JSON.stringify(spec);
    for (const [app, known] of this.#specs) if (JSON.stringify(known) === text) return app;
    // An earlier Holdfast version may have accepted a spec that this one rejects.
    const app = orUndefined(() => this.#input.parse(spec), UserError);
    if (app !== undefined) this.#specs.set(app, spec);
    return app;
  }

  #written(key: string, app: App | undefined): Record<string, string> {
    const spec = app === undefined ? undefined : this.#specs.get(app);
    return spec === undefined ? {} : { [key]: JSON.stringify(spec) };
  }
}

/** Returns the known good specs, oldest first. */
export function historyOf(memory: ConfigMap | undefined): readonly PastRelease[] {
  const history = stateEntryValue(memory?.data?.['history']);
  return Array.isArray(history) ? history.filter(isRelease) : [];
}

/**
 * Returns the manual scale overrides. An override lasts until a spec that changes the service's bounds becomes active.
 * @param apps the desired and the active application
 */
export function scaleOf(object: AppObject, apps: readonly (App | undefined)[]): Record<string, number> {
  const overrides = mapIn(object.metadata.annotations?.[ANNOTATIONS.scale]);
  const valid = Object.entries(overrides).flatMap(([name, override]) => {
    const { count, min, max } = (override ?? {}) as Partial<ScaleOverride>;
    const services = apps.flatMap((app) => app?.services.find((service) => service.name === name) ?? []);
    const holds = services.some(({ instances }) => instances.min === min && instances.max === max);
    return holds && Number.isInteger(count) ? [[name, count] as const] : [];
  });
  return Object.fromEntries(valid) as Record<string, number>;
}

/** A scale override, and the service's bounds at the time it was made. */
export interface ScaleOverride {
  readonly count: number;
  readonly min: number;
  readonly max: number;
}

export function restartsOf(object: AppObject): Record<string, number> {
  return mapIn(object.metadata.annotations?.[ANNOTATIONS.restarts]) as Record<string, number>;
}

function rollbackOf({ metadata, spec }: AppObject): Pick<ControllerState, 'isRollback'> {
  const returnedTo = metadata.annotations?.[ANNOTATIONS.rollback];
  return returnedTo !== undefined && returnedTo === digest(spec) ? { isRollback: true } : {};
}

export function replicaIn(memory: ConfigMap | undefined): ReplicaSiteRole | undefined {
  const text = memory?.data?.['replica'];
  return text === undefined ? undefined : mapIn(text);
}

function canariesIn(memory: ConfigMap | undefined): Canaries | undefined {
  return unlessEmpty(mapIn(memory?.data?.['canaries']) as Canaries);
}

function recreationIn(memory: ConfigMap | undefined): Recreation | undefined {
  const stored = mapIn(memory?.data?.['recreation']);
  return 'taken' in stored ? (stored as unknown as Recreation) : undefined;
}

function isBeingRecreated(recreation: Recreation | undefined): boolean {
  return recreation?.isPending === true && recreation.services.length > 0;
}

export function recreateRequestsOf({
  metadata: { annotations = {} },
}: AppObject): RecreateRequests | undefined {
  const ids = Object.entries(mapIn(annotations[ANNOTATIONS.recreateRestarts]));
  const restarts = unlessEmpty(Object.fromEntries(ids.map(([service, id]) => [service, String(id)])));
  return unlessEmpty(defined({ release: annotations[ANNOTATIONS.recreate], restarts }));
}

export function rolloutRequestsOf({ metadata }: AppObject): RolloutRequests | undefined {
  return unlessEmpty(
    rolloutRequestsSchema.safeParse(mapIn(metadata.annotations?.[ANNOTATIONS.rollout])).data,
  );
}

/** The token becomes part of the routers' configuration, so an annotation that was edited by hand is checked. */
export function maintenanceOf({ metadata }: AppObject): Maintenance | undefined {
  const { since, token } = mapIn(metadata.annotations?.[ANNOTATIONS.maintenance]);
  const isValid = typeof since === 'number' && typeof token === 'string' && /^[\w-]{16,64}$/.test(token);
  return isValid ? { since: Math.trunc(since), token } : undefined;
}

function isRelease(value: unknown): value is PastRelease {
  return typeof value === 'object' && value !== null && 'at' in value && 'spec' in value;
}

/** Returns an empty map if the annotation is missing or corrupt. */
function mapIn(text: string | undefined): Readonly<Record<string, unknown>> {
  const value = stateEntryValue(text);
  return typeof value === 'object' && value !== null ? (value as Readonly<Record<string, unknown>>) : {};
}
