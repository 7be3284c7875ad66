/**
 * Holds a new database for its `database.initialData`, whichever tool has applied the App. The hold is stored on the App before the
 * database exists, because nothing tells afterwards that it is new. The command that imports the files ends it. Pure.
 */
import { addsInitialData } from '@holdfast/engine/platform';
import { versionOf } from '@holdfast/kube';
import { AWAITS_INITIAL_DATA } from '@holdfast/mariadb/tables';
import type { App } from '@holdfast/spec';
import { initialDataOf } from '@holdfast/spec/parse';
import { isNewDatabase } from '../backup/empty-start.ts';
import type { ClusterView } from '../cluster-view.ts';
import { ANNOTATIONS } from '../objects/names.ts';
import type { AppObject } from '../observe/kinds.ts';
import { publishedIn, recordMap } from '../observe/observe-settings.ts';
import type { ClusterUpkeepStep } from '../upkeep.ts';
import { hasOwnDatabase } from './cluster-record.ts';

export interface InitialDataInput {
  readonly view: ClusterView;
  readonly object: AppObject;
  /** The last known good release. If it had a database, that is lost and not new. */
  readonly accepted: App | undefined;
}

/** Returns whether the App lacks the hold that it needs. That of a restore stays in place. */
export function lacksInitialDataHold(app: App, { view, object, accepted }: InitialDataInput): boolean {
  const { namespace = '', annotations = {} } = object.metadata;
  return (
    initialDataOf(app).length > 0 &&
    !(ANNOTATIONS.hold in annotations) &&
    !hasOwnDatabase(accepted) &&
    isNewDatabase(app, view, namespace)
  );
}

/** The settings that create an added database are published after this step, and from then on it no longer looks new. */
function addsDatabase(app: App, { view, object }: InitialDataInput, active: App | undefined): boolean {
  const { namespace = '', name, annotations = {} } = object.metadata;
  const ref = { namespace, name };
  if (!hasOwnDatabase(active) || ANNOTATIONS.hold in annotations || recordMap(view, ref) === undefined)
    return false;
  return addsInitialData(app, publishedIn(view, ref));
}

export function initialDataSteps(
  app: App | undefined,
  input: InitialDataInput & { readonly active?: App | undefined },
): ClusterUpkeepStep[] {
  if (app === undefined || !(lacksInitialDataHold(app, input) || addsDatabase(app, input, input.active)))
    return [];
  const { object } = input;
  const patch = {
    metadata: { ...versionOf(object), annotations: { [ANNOTATIONS.hold]: AWAITS_INITIAL_DATA } },
  };
  return [{ kind: 'patch', part: 'hold', object: 'App', ref: object.metadata, patch }];
}

/** Keeps the servers from being created while the hold is not stored, as when a policy denies that. */
export const UNTIL_HOLD_IS_STORED = `it starts once the App has the annotation ${ANNOTATIONS.hold}, with which it waits for database.initialData`;
