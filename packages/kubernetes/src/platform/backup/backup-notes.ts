/** What the controller notes in the backup's ConfigMap, because a restore needs it after the evidence is gone. Pure. */
import { NOT_ENDED } from '@holdfast/backup';
import { defined } from '@holdfast/base';
import type { App } from '@holdfast/spec';
import type { ClusterUpkeepStep } from '../upkeep.ts';
import type { AppRef, ClusterView } from '../cluster-view.ts';
import { MIGRATED_KEY, SECRETS_LOST_KEY } from '../objects/backup-objects.ts';
import { runsMigrationCommand } from '../objects/migration-sources.ts';
import { namesOf } from '../objects/names.ts';
import { generatedValues } from '../objects/service-environment.ts';
import { conditionOf, time, type ConfigMap, type Job } from '../observe/kinds.ts';
import { secretsLostAt } from '../observe/observe-backup.ts';

export interface NotesInput extends AppRef {
  readonly view: ClusterView;
  /** The desired spec, and the last known good one. */
  readonly app: App | undefined;
  readonly accepted: App | undefined;
  readonly now: number;
}

/** These steps come before the phases, which generate a missing Secret again. */
export function backupNoteSteps(input: NotesInput): ClusterUpkeepStep[] {
  const { view, namespace, name, app, now } = input;
  const map = view.get<ConfigMap>('ConfigMap', { namespace, name: namesOf(name).backup });
  if (app?.backup === undefined || map === undefined) return [];
  const notes = defined({
    [MIGRATED_KEY]: runsMigrationCommand(app) ? commandEnd(input) : undefined,
    [SECRETS_LOST_KEY]: hasLostSecrets(input) && secretsLostAt(map, now) === undefined ? now : undefined,
  });
  const changed = Object.entries(notes)
    .map(([key, value]) => [key, String(value)] as const)
    .filter(([key, text]) => map.data?.[key] !== text);
  const patch = { data: Object.fromEntries(changed) };
  return changed.length === 0
    ? []
    : [{ kind: 'patch', part: 'backup', object: 'ConfigMap', ref: map.metadata, patch }];
}

/** Returns when `migrations.run` last ended, or undefined if none of its Jobs is left. */
function commandEnd({ view, namespace, name }: NotesInput): number | undefined {
  const ends = view
    .of<Job>('Job', { namespace, name })
    .filter(({ metadata }) => metadata.labels?.['app.kubernetes.io/name'] === 'migrations')
    .map((job) =>
      [conditionOf(job, 'Complete'), conditionOf(job, 'Failed')].find((one) => one?.status === 'True'),
    )
    .map((ended) => time(ended?.lastTransitionTime) ?? NOT_ENDED);
  return ends.length === 0 ? undefined : Math.max(...ends);
}

function hasLostSecrets({ view, namespace, name, accepted }: NotesInput): boolean {
  return (
    accepted !== undefined &&
    generatedValues(accepted).length > 0 &&
    view.get('Secret', { namespace, name: namesOf(name).generated }) === undefined
  );
}
