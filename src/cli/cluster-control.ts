/**
 * Reads and changes an application through its App resource: the status is read from it, and overrides are written to
 * its annotations. While the API server is unreachable, the last known status is returned.
 */
import { UserError } from '../base/errors.ts';
import type { App } from '../app/model.ts';
import { appFromData } from '../app/parse.ts';
import type { ApplicationControl, ShownStatus } from '../controller/control.ts';
import type { Explanation, UserQuestion } from '../routing/explain.ts';
import { KubeUnreachable } from '../kube/kube-error.ts';
import type { AppObject } from '../platform/kubernetes/observe/kinds.ts';
import { changeApp, readApp } from '../client/kubernetes/app-access.ts';
import { explainUser } from '../client/kubernetes/explain-user.ts';
import { appCondition } from '../platform/kubernetes/observe/readiness.ts';
import { retryMigrations } from '../client/kubernetes/retry-migrations.ts';
import { restartAnnotations, scaleAnnotations } from '../platform/kubernetes/wishes.ts';
import { clusterPlaceOf, type ClusterPlace } from './cluster-place.ts';
import { statusOfApp, stillAsked, withAsked, type Asked } from './cluster-status.ts';
import type { CommonOptions, VerbContext } from './verb.ts';

/** The polling interval for an App, in ms. */
const PACE = 400;

export async function clusterControl(options: CommonOptions, context: VerbContext): Promise<ClusterControl> {
  return new ClusterControl(await clusterPlaceOf(options, context));
}

export class ClusterControl implements ApplicationControl {
  readonly pace = PACE;
  readonly #place: ClusterPlace;
  #asked: Asked = {};
  #last: { readonly object: AppObject; readonly status: ShownStatus } | undefined;

  constructor(place: ClusterPlace) {
    this.#place = place;
  }

  async status(): Promise<ShownStatus> {
    return (await this.look()).status;
  }

  /** Returns the status together with the generation of the App that it describes. */
  async look(): Promise<{ status: ShownStatus; generation: number }> {
    const { object, status } = await this.#read();
    return { status, generation: Number(object.status?.['observedGeneration'] ?? 0) };
  }

  async #read(): Promise<{ object: AppObject; status: ShownStatus }> {
    const { client, ref } = this.#place;
    try {
      const object = await readApp(client, ref);
      const status = statusOfApp(object);
      this.#asked = stillAsked(status, this.#asked);
      this.#last = { object, status: withAsked(status, object, this.#asked) };
      return this.#last;
    } catch (error) {
      if (!(error instanceof KubeUnreachable) || this.#last === undefined) throw error;
      const { object, status } = this.#last;
      const waiting = [...status.waiting, { part: 'cluster', reason: error.message }];
      return { object, status: { ...status, state: 'changing', waiting } };
    }
  }

  async scale(counts: Readonly<Record<string, number>>): Promise<ShownStatus> {
    const { client, ref } = this.#place;
    await changeApp(client, ref, (object) => ({
      annotations: scaleAnnotations(object, changeable(object), counts),
    }));
    this.#asked = { ...this.#asked, counts };
    return this.status();
  }

  async restart(service: string): Promise<ShownStatus> {
    const { client, ref } = this.#place;
    const before = await changeApp(client, ref, (object) => ({
      annotations: restartAnnotations(object, changeable(object), service),
    }));
    const found = statusOfApp(before).services.find(({ name }) => name === service);
    const instances = found?.instances.map(({ id }) => id) ?? [];
    this.#asked = { ...this.#asked, replaced: { ...this.#asked.replaced, [service]: instances } };
    return this.status();
  }

  async migrate(): Promise<ShownStatus> {
    const { client, ref } = this.#place;
    const { object } = await this.#read();
    changeable(object);
    const failed = await retryMigrations(client, ref, Date.now());
    const heldSince = appCondition(object, 'Stalled')?.lastTransitionTime;
    if (failed > 0 && heldSince !== undefined) this.#asked = { heldSince };
    return this.status();
  }

  async explain(question: UserQuestion): Promise<Explanation> {
    const { client, ref } = this.#place;
    const object = await readApp(client, ref);
    const instances = statusOfApp(object).services.flatMap((service) => service.instances);
    return explainUser(client, ref, appFromData(object.spec), { ...question, instances });
  }
}

function changeable({ metadata, spec }: AppObject): App {
  const app = appFromData(spec);
  if (!app.paused) return app;
  throw new UserError(
    `${metadata.name} is paused, so nothing of it is changed; take \`paused\` out of the file, then: holdfast deploy`,
  );
}
