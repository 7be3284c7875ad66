/**
 * Compares `database.settings` with what the servers were given. Those that need a restart are in the pod template. The
 * dynamic ones are in the ConfigMap of the data record, which the pods mount. Pure.
 */
import { defined, shortDigest } from '@holdfast/base';
import { publishedSettings } from '@holdfast/engine/platform';
import { EVENT_HOLD_FILE, SETTINGS_FILE, settingsText } from '@holdfast/mariadb-ha/settings';
import type { App } from '@holdfast/spec';
import type { AppRef, ClusterView } from '../cluster-view.ts';
import { settingsVariable } from '../objects/database-objects.ts';
import { containerOf } from '../objects/database-preflight.ts';
import { ANNOTATIONS, namesOf } from '../objects/names.ts';
import type { ConfigMap, Pod } from './kinds.ts';

/** Returns the ConfigMap with the desired settings, or undefined if it has them or does not exist yet. */
export function settingsChange(app: App, view: ClusterView, ref: AppRef): ConfigMap | undefined {
  const live = recordMap(view, ref);
  const { [SETTINGS_FILE]: published, ...others } = live?.data ?? {};
  const text = desiredText(app);
  if (live === undefined || text === published) return undefined;
  return { ...live, data: { ...others, ...defined({ [SETTINGS_FILE]: text }) } };
}

function desiredText(app: App): string | undefined {
  return settingsText(publishedSettings(app));
}

export function recordMap(view: ClusterView, { namespace, name }: AppRef): ConfigMap | undefined {
  return view.get<ConfigMap>('ConfigMap', { namespace, name: namesOf(name).record });
}

function publishedText(view: ClusterView, ref: AppRef): string | undefined {
  return recordMap(view, ref)?.data?.[SETTINGS_FILE];
}

/** Returns whether the ConfigMap or the pod template lacks a change of the settings. */
export function hasNewSettings(app: App, view: ClusterView, ref: AppRef): boolean {
  if (app.database === undefined || app.database.topology === 'external') return false;
  const set = view.get('StatefulSet', { namespace: ref.namespace, name: namesOf(ref.name).database });
  const live = set && containerOf(set)?.env?.find(({ name }) => name === 'HOLDFAST_DATABASE_SETTINGS');
  const [desired] = settingsVariable(app.database);
  return desired?.value !== live?.value || desiredText(app) !== publishedText(view, ref);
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
