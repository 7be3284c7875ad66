/**
 * Applies an App with server-side apply, so that fields set by other managers stay theirs. If those disagree with the
 * file, nothing is changed and the managers are named, unless `force` is set.
 */
import { defined, UserError } from '@holdfast/base';
import {
  apiError,
  isConflict,
  objectPath,
  parseObject,
  RESOURCE_TYPES,
  type KubeApiError,
  type KubeClient,
} from '@holdfast/kube';
import type { AppSpec } from '@holdfast/spec';
import { ANNOTATIONS } from '../../platform/objects/names.ts';
import type { AppObject } from '../../platform/observe/kinds.ts';
import { requireAppType, type AppRef } from '../app-access.ts';
import { differences, mayShowOfSpec } from './differences.ts';
import { withoutEmptiedMaps } from './emptied-maps.ts';
import { adopted, foreignManagers, MANAGER, type ManagedFields } from './field-managers.ts';

/** How often taking over fields is tried when the App changes concurrently. */
const ADOPTION_ATTEMPTS = 5;

export interface AppToApply {
  readonly ref: AppRef;
  readonly spec: AppSpec;
  /** Overrides fields that other managers have set in the spec. */
  readonly force: boolean;
  /** The hold of a restore. One that the App has stays, so that a deploy cannot release an empty database. */
  readonly hold?: string | undefined;
  /** The id of the request for a release without overlap. Without one, the request of an earlier deploy is withdrawn. */
  readonly recreate?: string | undefined;
}

/**
 * Applies the App as a dry run.
 * @throws UserError when the API server refuses the spec, or other managers have set conflicting fields
 */
export async function tryApply(client: KubeClient, application: AppToApply): Promise<void> {
  const { ref, force } = application;
  const live = await managedApp(client, ref);
  const spec = withoutEmptiedMaps(application.spec, live?.spec);
  const fields = live?.metadata.managedFields ?? [];
  const foreign = foreignManagers(fields);
  const result = await send(
    client,
    { ...application, hold: undefined, recreate: undefined, spec },
    { force: force || foreign.length === 0, dryRun: true },
  );
  const added = differences(spec, result.spec, mayShowOfSpec).map(({ path }) => path);
  if (foreign.length === 0 || force || added.length === 0) return;
  throw overruled(foreign, added);
}

/**
 * Applies the App. Call `tryApply` first.
 * @returns the stored App
 */
export async function applyApp(client: KubeClient, application: AppToApply): Promise<AppObject> {
  const { force } = application;
  const live = await adoptFields(client, application);
  await withdrawRecreateRequest(client, application.ref, live);
  const { hold = live?.metadata.annotations?.[ANNOTATIONS.hold] } = application;
  return send(
    client,
    { ...application, hold, spec: withoutEmptiedMaps(application.spec, live?.spec) },
    {
      force: force || foreignManagers(live?.metadata.managedFields ?? []).length === 0,
      dryRun: false,
    },
  );
}

/** Another tool may own the annotation, so that an apply could neither replace nor remove it. */
async function withdrawRecreateRequest(
  client: KubeClient,
  ref: AppRef,
  live: AppObject | undefined,
): Promise<void> {
  if (live?.metadata.annotations?.[ANNOTATIONS.recreate] === undefined) return;
  await client.mergePatch(RESOURCE_TYPES.App, ref, {
    metadata: { annotations: { [ANNOTATIONS.recreate]: null } },
  });
}

/** Takes ownership of fields, and returns the App as it was. Conflicts are retried, because the controller writes too. */
async function adoptFields(client: KubeClient, { ref, force }: AppToApply): Promise<ManagedApp | undefined> {
  for (let attempt = 1; ; attempt += 1) {
    const live = await managedApp(client, ref);
    const fields = live?.metadata.managedFields ?? [];
    const own = adopted(fields, RESOURCE_TYPES.App.apiVersion, force);
    if (live === undefined || own === undefined) return live;
    const { resourceVersion } = live.metadata;
    try {
      await client.mergePatch(RESOURCE_TYPES.App, ref, { metadata: { resourceVersion, managedFields: own } });
      return live;
    } catch (error) {
      if (!isConflict(error) || attempt === ADOPTION_ATTEMPTS) throw error;
    }
  }
}

type ManagedApp = AppObject & { readonly metadata: { readonly managedFields?: readonly ManagedFields[] } };

async function managedApp(client: KubeClient, ref: AppRef): Promise<ManagedApp | undefined> {
  const { status, body } = await client.raw('GET', objectPath(RESOURCE_TYPES.App, ref));
  if (status === 200) return parseObject(body.toString()) as unknown as ManagedApp;
  const error = apiError(`read App ${ref.name}`, status, body, RESOURCE_TYPES.App);
  if (error.code === 404 && error.reason === 'NotFound') return undefined;
  return requireAppType(error);
}

async function send(
  client: KubeClient,
  { ref, spec, hold, recreate }: AppToApply,
  { force, dryRun }: { force: boolean; dryRun: boolean },
): Promise<AppObject> {
  const { apiVersion, kind } = RESOURCE_TYPES.App;
  const annotations = defined({ [ANNOTATIONS.hold]: hold, [ANNOTATIONS.recreate]: recreate });
  const metadata = Object.keys(annotations).length === 0 ? ref : { ...ref, annotations };
  const query = new URLSearchParams({
    fieldManager: MANAGER,
    force: String(force),
    fieldValidation: 'Strict',
    ...(dryRun ? { dryRun: 'All' } : {}),
  });
  const { status, body } = await client.raw(
    'PATCH',
    `${objectPath(RESOURCE_TYPES.App, ref)}?${query.toString()}`,
    {
      headers: { 'content-type': 'application/apply-patch+yaml' },
      body: JSON.stringify({ apiVersion, kind, metadata, spec }),
    },
  );
  if (status < 300) return parseObject(body.toString()) as unknown as AppObject;
  throw toUserError(apiError(`deploy ${ref.name}`, status, body, RESOURCE_TYPES.App), ref);
}

function toUserError(error: KubeApiError, { namespace }: AppRef): Error {
  const { code, message, details } = error;
  if (code === 409) return conflict(error);
  if (code === 404 && details?.kind === 'namespaces')
    return new UserError(`there is no namespace "${namespace}"; create it, or add --create-namespace`, {
      cause: error,
    });
  return code === 400 || code === 422 ? new UserError(message, { cause: error }) : error;
}

function conflict(error: KubeApiError): UserError {
  const causes = error.details?.causes ?? [];
  const managers = causes.flatMap(({ message }) => /conflict with "([^"]+)"/.exec(message ?? '')?.[1] ?? []);
  const fields = causes.map(({ field = '' }) => field.replace(/^\.spec\./, ''));
  return overruled([...new Set(managers)], fields, error);
}

function overruled(managers: readonly string[], fields: readonly string[], cause?: Error): UserError {
  const some = fields.slice(0, 5).join(', ');
  return new UserError(
    `${managers.join(' and ') || 'somebody else'} has set ${some}${fields.length > 5 ? ' and more' : ''} differently from the file.\n` +
      'Change it there, or override it with --force; `holdfast diff` shows all of it.',
    { cause },
  );
}
