/**
 * Compares `database.settings` with what the servers were given. Those that need a restart are in the pod template. The
 * dynamic ones are in the ConfigMap of the data record, which the pods mount. Pure.
 */
import { defined, orUndefined, shortDigest } from '@holdfast/base';
import { hasOtherVersion, publishedSettings } from '@holdfast/engine/platform';
import { EVENT_HOLD_FILE, parseSettings, SETTINGS_FILE, settingsText } from '@holdfast/mariadb-ha/settings';
import type { DatabaseSettings } from '@holdfast/mariadb/options';
import type { AppRef, ClusterView } from '../cluster-view.ts';
import { settingsVariable } from '../objects/database-objects.ts';
import { containerOf } from '../objects/database-preflight.ts';
import { ANNOTATIONS, namesOf, SERVICE_LABEL } from '../objects/names.ts';
import type { ClusterResolvedApp } from '../objects/resolved-app.ts';
import type { ConfigMap, Pod } from './kinds.ts';

/** This key stays in the ConfigMap, because a database that leaves the file stays on the servers, which are then asked about it. */
const HAD_ADDITIONAL = 'had-additional-databases';

type Versions = Readonly<Record<'desired' | 'active', Pick<ClusterResolvedApp, 'app' | 'templates'>>>;

/** Returns the ConfigMap with the desired settings, or undefined if it has them or does not exist yet. */
export function settingsChange(versions: Versions, view: ClusterView, ref: AppRef): ConfigMap | undefined {
  const live = recordMap(view, ref);
  const { [SETTINGS_FILE]: published, ...others } = live?.data ?? {};
  const text = desiredText(versions, view, ref);
  if (live === undefined || text === published) return undefined;
  const mark = versions.desired.app.database?.additional && 'true';
  return { ...live, data: { ...others, ...defined({ [SETTINGS_FILE]: text, [HAD_ADDITIONAL]: mark }) } };
}

export function hasHadAdditional(view: ClusterView, ref: AppRef): boolean {
  return recordMap(view, ref)?.data?.[HAD_ADDITIONAL] !== undefined;
}

function desiredText({ desired, active }: Versions, view: ClusterView, ref: AppRef): string | undefined {
  const running = view
    .of<Pod>('Pod', ref)
    .flatMap(({ metadata: { labels = {}, annotations = {} }, status }) => {
      const service = labels[SERVICE_LABEL];
      const revision = annotations[ANNOTATIONS.template];
      const hasEnded = ['Succeeded', 'Failed'].includes(status?.phase ?? '');
      return service === undefined || revision === undefined || hasEnded
        ? []
        : [[service, revision] as const];
    });
  const isInUse = hasOtherVersion(desired.templates, [...Object.entries(active.templates), ...running]);
  return settingsText(publishedSettings(desired.app, isInUse ? publishedIn(view, ref) : undefined));
}

/** Settings that cannot be read count as none, and are published again. */
export function publishedIn(view: ClusterView, ref: AppRef): DatabaseSettings {
  return orUndefined(() => parseSettings(publishedText(view, ref)), Error) ?? {};
}

export function recordMap(view: ClusterView, { namespace, name }: AppRef): ConfigMap | undefined {
  return view.get<ConfigMap>('ConfigMap', { namespace, name: namesOf(name).record });
}

function publishedText(view: ClusterView, ref: AppRef): string | undefined {
  return recordMap(view, ref)?.data?.[SETTINGS_FILE];
}

/** Returns whether the ConfigMap or the pod template lacks a change of the settings. */
export function hasNewSettings(versions: Versions, view: ClusterView, ref: AppRef): boolean {
  const { app } = versions.desired;
  if (app.database === undefined || app.database.topology === 'external') return false;
  const set = view.get('StatefulSet', { namespace: ref.namespace, name: namesOf(ref.name).database });
  const live = set && containerOf(set)?.env?.find(({ name }) => name === 'HOLDFAST_DATABASE_SETTINGS');
  const [desired] = settingsVariable(app.database);
  return desired?.value !== live?.value || desiredText(versions, view, ref) !== publishedText(view, ref);
}

/**
 * Returns the annotations that a database pod lacks, as a merge patch. They change with its accounts and settings,
 * because changing a pod makes the kubelet refresh its mounts now instead of up to a minute later.
 */
export function refreshAnnotations(pod: Pod, view: ClusterView, ref: AppRef): Record<string, string | null> {
  const secret = view.get('Secret', { namespace: ref.namespace, name: namesOf(ref.name).database });
  const settings = [publishedText(view, ref), recordMap(view, ref)?.data?.[EVENT_HOLD_FILE]].join('');
  const present = pod.metadata.annotations ?? {};
  const desired = {
    [ANNOTATIONS.accounts]: secret?.metadata.resourceVersion ?? present[ANNOTATIONS.accounts],
    [ANNOTATIONS.settings]: settings === '' ? undefined : shortDigest(settings),
  };
  const changed = Object.entries(desired).filter(([key, value]) => value !== present[key]);
  return Object.fromEntries(changed.map(([key, value]) => [key, value ?? null]));
}
