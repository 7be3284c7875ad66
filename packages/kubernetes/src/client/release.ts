/** Changes the version of an application on a cluster without its file. */
import { isDeepStrictEqual } from 'node:util';
import { UserError } from '@holdfast/base';
import { onPlatform, type Target } from '@holdfast/client';
import { schemaWarning } from '@holdfast/engine/platform';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { appFromData } from '@holdfast/spec/parse';
import type { AppSpec } from '@holdfast/spec';
import { historyOf } from '../platform/state/config-map-state-store.ts';
import { namesOf, ANNOTATIONS } from '../platform/objects/names.ts';
import type { AppObject, ConfigMap } from '../platform/observe/kinds.ts';
import { changeApp, readApp } from './app-access.ts';
import { findClusterApp, type ClusterApp } from './connection.ts';
import { differences, mayShowOfSpec } from './deploy/differences.ts';
import { releaseBefore, replacedServices, rollbackBlocker, withImages } from './deploy/releases.ts';
import { recreateRequest } from './recreate-request.ts';
import { rolloutOf, type Rollout } from './rollout.ts';
import { clusterMigrations } from '../platform/objects/migration-sources.ts';
import { digest } from '../platform/objects/manifest.ts';

/** @param images the new images by service, or for `migrations` */
export async function releaseImages(
  target: Target,
  images: Readonly<Record<string, string>>,
  recreates = false,
): Promise<Rollout> {
  const app = await clusterApp(target, 'change `run` or the code');
  const recreate = recreates ? await recreateRequest(app) : null;
  return changeSpec(
    app,
    (spec) => withImages(spec, images),
    target,
    () => ({ [ANNOTATIONS.recreate]: recreate }),
  );
}

/** Restores the spec that was ready before the current one. @throws UserError when there is none, or it can no longer run */
export async function rollBack(target: Target, recreates = false): Promise<Rollout> {
  const app = await clusterApp(target, 'change the file back');
  const { client, ref } = app;
  const history = historyOf(
    await client.get<ConfigMap>(RESOURCE_TYPES.ConfigMap, { ...ref, name: namesOf(ref.name).memory }),
  );
  const current = (await readApp(client, ref)).spec;
  const wasRecreated =
    history.findLast(({ spec }) => isDeepStrictEqual(spec, current))?.wasRecreated === true;
  const recreate = recreates || wasRecreated ? await recreateRequest(app) : null;
  const previous = (spec: AppSpec, status: unknown): AppSpec => {
    const past = releaseBefore(history, spec);
    if (past === undefined)
      throw new UserError(`no earlier release of ${ref.name} was ready, so there is nothing to go back to`);
    const blocker = rollbackBlocker(past.spec, { spec, status });
    if (blocker !== undefined) throw new UserError(blocker);
    target.notify(`Rolling back to the release that was ready at ${past.at}`);
    if (wasRecreated)
      target.notify('The current release was made with --recreate, so the rollback has no overlap either.');
    const warning = schemaWarning(replacedServices(spec, past.spec));
    if (warning !== undefined) target.notify(`warning: ${warning}.`);
    return past.spec;
  };
  return changeSpec(app, previous, target, (spec) => ({
    [ANNOTATIONS.rollback]: digest(spec),
    [ANNOTATIONS.recreate]: recreate,
    ...withoutMigrationCommand(spec),
  }));
}

/** An older image's command does not know the newer schema, and could change it back. */
function withoutMigrationCommand(spec: AppSpec): Record<string, string> {
  const sets = clusterMigrations(appFromData(spec)).flatMap(({ command, set }) => (command ? set : []));
  return sets.length === 0 ? {} : { [ANNOTATIONS.migrated]: sets.join(' ') };
}

/** @param alternative what to do instead on a machine, which has no images or release history */
function clusterApp(target: Target, alternative: string): Promise<ClusterApp> {
  return onPlatform(target, {
    machine: () => {
      throw new UserError(
        `on this machine ${alternative}, then: holdfast up. For a cluster name its context: --context NAME, or --context .`,
      );
    },
    cluster: () => findClusterApp(target),
  });
}

async function changeSpec(
  app: ClusterApp,
  next: (spec: AppSpec, status: unknown) => AppSpec,
  target: Target,
  annotate: (spec: AppSpec) => Record<string, string | null>,
): Promise<Rollout> {
  let old: unknown;
  const object = await changeApp(app.client, app.ref, (found) => {
    old = found.spec;
    const spec = next(found.spec, found.status);
    const annotations = annotate(spec);
    // The same spec is tried again if it is to have no overlap this time.
    const isSame = differences(found.spec, spec, mayShowOfSpec).length === 0;
    return isSame && annotations[ANNOTATIONS.recreate] === null ? undefined : { spec, annotations };
  });
  for (const { path, before = 'nothing', after = 'nothing' } of differences(old, object.spec, mayShowOfSpec))
    target.notify(`${path}: ${before} -> ${after}`);
  warnOfHelm(object, target);
  return rolloutOf(app, object);
}

/** Helm knows only its own values, so its next upgrade would undo this change. */
function warnOfHelm({ metadata }: AppObject, { notify }: Target): void {
  if (metadata.labels?.['app.kubernetes.io/managed-by'] !== 'Helm') return;
  const release = metadata.annotations?.['meta.helm.sh/release-name'] ?? metadata.name;
  notify(
    `It belongs to the Helm release ${release}: change its values too, or the next helm upgrade undoes this.`,
  );
}
