/**
 * Reads and changes an application through its App resource: the status is read from it, and overrides are written to
 * its annotations. While the API server is unreachable, the last known status is returned.
 */
import { randomUUID } from 'node:crypto';
import { OperationError, pollUntil, UserError } from '@holdfast/base';
import type { ApplicationControl, AppStatus, NotifyTest, RolloutRequests } from '@holdfast/engine/status';
import { KubeUnreachable } from '@holdfast/kube';
import type { ExplainRequest, Explanation } from '@holdfast/router/tables';
import type { App } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import { ANNOTATIONS } from '../platform/objects/names.ts';
import type { AppObject } from '../platform/observe/kinds.ts';
import { appCondition } from '../platform/observe/readiness.ts';
import {
  maintenanceAnnotations,
  restartAnnotations,
  scaleAnnotations,
  rolloutAnnotations,
} from '../platform/state/overrides.ts';
import { changeApp, readApp } from './app-access.ts';
import { readDefinition } from './read-definition.ts';
import {
  podUidOf,
  statusOfApp,
  stillPending,
  withPendingOverrides,
  type PendingOverrides,
} from './app-status.ts';
import type { ClusterApp } from './connection.ts';
import { explainUser } from './explain-user.ts';
import { recreateRequest } from './recreate-request.ts';
import { retryMigrations } from './retry-migrations.ts';

/** The polling interval for an App, in ms. */
export const PACE = 400;
/** How long the controller may take to report a test of the notifications, in ms. */
const TEST_TIMEOUT = 90_000;

export class ClusterControl implements ApplicationControl {
  readonly pace = PACE;
  readonly #app: ClusterApp;
  #pending: PendingOverrides = {};
  #last: { readonly object: AppObject; readonly status: AppStatus } | undefined;

  constructor(app: ClusterApp) {
    this.#app = app;
  }

  async status(): Promise<AppStatus> {
    return (await this.observe()).status;
  }

  /** Returns the status together with the generation of the App that it describes. */
  async observe(): Promise<{ status: AppStatus; generation: number }> {
    const { object, status } = await this.#read();
    return { status, generation: Number(object.status?.['observedGeneration'] ?? 0) };
  }

  async #read(): Promise<{ object: AppObject; status: AppStatus }> {
    const { client, ref } = this.#app;
    try {
      const object = await readApp(client, ref);
      const status = statusOfApp(object);
      this.#pending = stillPending(status, this.#pending);
      this.#last = { object, status: withPendingOverrides(status, object, this.#pending) };
      return this.#last;
    } catch (error) {
      if (!(error instanceof KubeUnreachable) || this.#last === undefined) throw error;
      const { object, status } = this.#last;
      const waiting = [...status.waiting, { part: 'cluster', reason: error.message }];
      return { object, status: { ...status, state: 'changing', waiting } };
    }
  }

  async scale(counts: Readonly<Record<string, number>>): Promise<AppStatus> {
    const { client, ref } = this.#app;
    await changeApp(client, ref, (object) => ({
      annotations: scaleAnnotations(object, changeable(object), counts),
    }));
    this.#pending = { ...this.#pending, counts };
    return this.status();
  }

  async restart(service: string, _isRelease?: boolean, recreates = false): Promise<AppStatus> {
    const { client, ref } = this.#app;
    const recreate = recreates ? await recreateRequest(this.#app) : undefined;
    const before = await changeApp(client, ref, (object) => ({
      annotations: restartAnnotations(object, changeable(object), service, recreate),
    }));
    const found = statusOfApp(before).services.find(({ name }) => name === service);
    const instances = found?.instances.map(podUidOf) ?? [];
    this.#pending = { ...this.#pending, replaced: { ...this.#pending.replaced, [service]: instances } };
    return this.status();
  }

  async steerRollouts(requests: RolloutRequests): Promise<void> {
    await changeApp(this.#app.client, this.#app.ref, (object) => {
      changeable(object);
      return { annotations: rolloutAnnotations(object, requests) };
    });
  }

  async setMaintenance(isOn: boolean): Promise<void> {
    await changeApp(this.#app.client, this.#app.ref, (object) => {
      changeable(object);
      return { annotations: maintenanceAnnotations(object, isOn, { now: Date.now(), token: randomUUID }) };
    });
  }

  /** The controller's pod sends it, so the test covers its permissions and its network. */
  async testNotify(signal?: AbortSignal): Promise<NotifyTest> {
    const { client, ref } = this.#app;
    const id = randomUUID();
    const request = (value: string | null): Promise<unknown> =>
      changeApp(client, ref, () => ({ annotations: { [ANNOTATIONS.notifyTest]: value } }));
    await request(id);
    const result = await pollUntil(
      async () => {
        const { test } = (await this.status()).notify ?? {};
        return test?.id === id && test;
      },
      { interval: PACE, timeout: TEST_TIMEOUT, signal },
    ).finally(() => request(null));
    if (result !== undefined) return result;
    throw new OperationError('the controller has not reported a result. See: holdfast doctor --context NAME');
  }

  async migrate(): Promise<AppStatus> {
    const { client, ref } = this.#app;
    const { object } = await this.#read();
    changeable(object);
    const failed = await retryMigrations(client, ref, Date.now());
    const heldSince = appCondition(object, 'Stalled')?.lastTransitionTime;
    if (failed > 0 && heldSince !== undefined) this.#pending = { heldSince };
    return this.status();
  }

  async explain(question: ExplainRequest): Promise<Explanation> {
    const { client, ref } = this.#app;
    const { object, app } = await readDefinition({ client, ref });
    const instances = statusOfApp(object).services.flatMap((service) => service.instances);
    return explainUser(client, ref, app, { ...question, instances });
  }
}

function changeable({ metadata, spec }: AppObject): App {
  const app = appFromData(spec);
  if (!app.paused) return app;
  throw new UserError(
    `${metadata.name} is paused, so it cannot be changed; remove \`paused\` from the file, then: holdfast deploy`,
  );
}
