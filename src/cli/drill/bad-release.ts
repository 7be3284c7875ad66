/** A release that never gets ready, on a cluster: Holdfast has to take it back by itself. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { App } from '../../app/model.ts';
import type { KubeClient } from '../../platform/kubernetes/api/kube-client.ts';
import type { AppObject } from '../../platform/kubernetes/observe/kinds.ts';
import { changeApp, readApp } from '../../platform/kubernetes/verbs/app-access.ts';
import { appCondition, readinessOf } from '../../platform/kubernetes/verbs/readiness.ts';
import { withImages } from '../../platform/kubernetes/verbs/releases.ts';
import { instancesOf, NothingToHarm, type Drilled, type Harm } from './drill-harm.ts';
import { undoneBy } from './lease.ts';

const TAG = 'holdfast-drill-does-not-exist';

interface Place {
  readonly client: KubeClient;
  readonly app: App;
  readonly namespace: string;
}

/** @throws NothingToHarm */
export function badRelease({ client, app, namespace }: Place, drilled: Drilled): Harm {
  const { name, image } = app.services.toSorted((a, b) => a.health.start - b.health.start)[0] ?? {};
  if (name === undefined || image === undefined) throw new NothingToHarm('no service has an image');
  const { options, context, interrupted, patience, control } = drilled;
  const ref = { namespace, name: app.name };
  const found = { moved: [] as string[], lost: [] };
  const released = async (): Promise<string | undefined> => {
    const images = { [name]: missingImage(image) };
    const object = await changeApp(client, ref, ({ spec }) => ({ spec: withImages(spec, images) }));
    const [began, limit] = [performance.now(), AbortSignal.any([interrupted, AbortSignal.timeout(patience)])];
    let fate: Fate = 'waits';
    while (fate === 'waits' && !limit.aborted) {
      await sleep(control.pace);
      fate = fateOf(await readApp(client, ref), object.metadata.generation);
    }
    const seconds = Math.round((performance.now() - began) / 1000);
    if (fate !== 'rolled-back') return `the release of ${name} ${WRONG[fate]} after ${seconds} s`;
    found.moved.push(`the release of ${name} was rolled back after ${seconds} s`);
    return undefined;
  };
  return {
    act: async () => {
      const lease = undoneBy(['release', `${name}=${image}`, '--no-wait', ...options], context.env);
      const problem = await released().catch(async (error: unknown) => {
        await lease.undo();
        throw error;
      });
      return (await lease.undo()) === 0
        ? problem
        : `the App still has the drill's image: holdfast release ${name}=${image}`;
    },
    // The pod that never started has gone.
    isNoticed: (status) => instancesOf(status).every(({ state }) => state === 'ready'),
    found,
  };
}

/** In the same repository, so that no other registry is asked for it. */
export function missingImage(image: string): string {
  return `${image.replace(/@.*$/, '').replace(/:[^:/]*$/, '')}:${TAG}`;
}

type Fate = 'waits' | 'rolled-back' | 'ready' | 'replaced';

const WRONG: Readonly<Record<Exclude<Fate, 'rolled-back'>, string>> = {
  waits: 'was not rolled back yet',
  ready: 'was taken for ready',
  replaced: 'was replaced by somebody else',
};

/** What has become of the release with this generation of the App. Pure. */
export function fateOf(object: AppObject, generation: number | undefined): Fate {
  if (object.metadata.generation !== generation) return 'replaced';
  const { state } = readinessOf(object);
  if (state === 'ready') return 'ready';
  return state !== 'unseen' && appCondition(object, 'RolledBack')?.status === 'True'
    ? 'rolled-back'
    : 'waits';
}
