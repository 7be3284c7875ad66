/** Connects a notifier to each App that has `notify`, for one term of the leader. */
import { isDeepStrictEqual } from 'node:util';
import { defined, unknownContextFlags, type LogLevel } from '@holdfast/base';
import type { ReconcileResult } from '@holdfast/engine';
import type { NotifyStatus } from '@holdfast/engine/status';
import { callUrl, Notifier } from '@holdfast/engine/watchers';
import { keyOf, type KubeClient } from '@holdfast/kube';
import type { Notify } from '@holdfast/spec';
import { ANNOTATIONS } from '../../platform/objects/names.ts';
import type { AppObject } from '../../platform/observe/kinds.ts';
import { notificationStore, secretValue } from '../../platform/state/notification-store.ts';

interface Dependencies {
  readonly client: KubeClient;
  readonly mayAct: () => boolean;
  /** Has the App reconciled, which writes its status. */
  readonly wake: (key: string) => void;
  readonly log: (about: string, text: string, level?: LogLevel) => void;
  readonly now: () => number;
}

export class AppNotifications {
  readonly #deps: Dependencies;
  readonly #notifiers = new Map<string, { readonly uid: string | undefined; readonly notifier: Notifier }>();

  constructor(deps: Dependencies) {
    this.#deps = deps;
  }

  /** Works in the background, so that a slow receiver delays no reconciliation. Returns what is known so far. */
  observe(
    object: AppObject,
    settings: Notify | undefined,
    { status, refused }: ReconcileResult,
  ): NotifyStatus | undefined {
    const key = keyOf(object.metadata);
    if (settings === undefined) this.forget(key);
    if (settings === undefined || status === undefined) return undefined;
    const { namespace, annotations = {} } = object.metadata;
    const notifier = this.#notifierOf(object);
    const known = notifier.status;
    const facts = {
      status: { ...status, ...defined({ problem: refused && `the release was rolled back: ${refused}` }) },
      settings,
      place: `namespace ${namespace}`,
      flags: unknownContextFlags(namespace),
      isCopy: ANNOTATIONS.copyOf in annotations,
      test: annotations[ANNOTATIONS.notifyTest],
    };
    void notifier
      .observe(facts)
      .then(() => isDeepStrictEqual(known, notifier.status) || this.#deps.wake(key));
    return known;
  }

  forget(key: string): void {
    this.#notifiers.delete(key);
  }

  #notifierOf(object: AppObject): Notifier {
    const { client, mayAct, log, now } = this.#deps;
    const { uid, namespace = '' } = object.metadata;
    const key = keyOf(object.metadata);
    const known = this.#notifiers.get(key);
    if (known !== undefined && known.uid === uid) return known.notifier;
    const notifier = new Notifier({
      store: notificationStore(client, object),
      read: (source) => secretValue(client, namespace, source),
      call: callUrl,
      log: (text, level) => log(key, text.startsWith('notify') ? text : `notify: ${text}`, level),
      mayAct,
      now,
    });
    this.#notifiers.set(key, { uid, notifier });
    return notifier;
  }
}
