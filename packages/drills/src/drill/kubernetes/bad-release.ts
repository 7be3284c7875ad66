/** The `bad-release` drill releases an image that does not exist, and expects Holdfast to roll back on its own. */
import { sleep, UserError } from '@holdfast/base';
import {
  appCondition,
  changeApp,
  readApp,
  readinessOf,
  withImages,
  type AppChange,
  type AppObject,
  type ClusterApp,
} from '@holdfast/kubernetes/drills';
import { hasOwnVolumes } from '@holdfast/spec';
import { allAreReady, DrillNotApplicable, type ActiveDrill, type Fault } from '../faults/fault.ts';
import { registerUndo, withUndo } from '../faults/undo.ts';
import type { FaultTarget } from './drain-node.ts';

const TAG = 'holdfast-drill-does-not-exist';

/**
 * @param undoWith registers the command that undoes the fault
 * @throws DrillNotApplicable
 */
export function badRelease(
  { client, app, namespace }: FaultTarget,
  drilled: ActiveDrill,
  undoWith = registerUndo,
): Fault {
  // A broken release of any other service is an outage by design.
  const rolling = app.services.filter(
    (service) => service.strategy !== 'recreate' && !hasOwnVolumes(service),
  );
  const { name } = rolling.toSorted((a, b) => a.health.start - b.health.start)[0] ?? {};
  if (name === undefined)
    throw new DrillNotApplicable('no service starts its new instances beside the old ones');
  const { options, target, interrupted, patience, control } = drilled;
  const ref = { namespace, name: app.name };
  const found = { moved: [] as string[], lost: [] };
  const released = async (image: string): Promise<string | undefined> => {
    const object = await changeApp(client, ref, replacing(name, image, missingImage(image)));
    if (imageOf(object, name) !== missingImage(image)) return `the release of ${name} ${WRONG.replaced}`;
    const began = performance.now();
    const limit = AbortSignal.any([interrupted, AbortSignal.timeout(patience)]);
    let outcome: ReleaseOutcome = 'waits';
    while (outcome === 'waits' && !limit.aborted) {
      await sleep(control.pace);
      outcome = releaseOutcome(await readApp(client, ref), object.metadata.generation);
    }
    const seconds = Math.round((performance.now() - began) / 1000);
    if (outcome !== 'rolled-back') return `the release of ${name} ${WRONG[outcome]} after ${seconds} s`;
    found.moved.push(`the release of ${name} was rolled back after ${seconds} s`);
    return undefined;
  };
  return {
    victims: [name],
    act: async () => {
      // Another release may have happened since the drill began.
      const image = imageOf(await readApp(client, ref), name);
      if (image === undefined || image === missingImage(image))
        throw new DrillNotApplicable(`${name} has no image that could be put back; release one first`);
      const release = `${name}=${image}`;
      return withUndo(
        undoWith(['drill', '--take-back', release, ...options], target.env),
        () => released(image),
        `the App may still have the drill's image: holdfast release ${release} ${options.join(' ')}`,
      );
    },
    // The drill is over once the pod that never started is gone.
    isNoticed: allAreReady,
    found,
  };
}

/**
 * Restores the image, unless another release has replaced it meanwhile.
 * @param release `SERVICE=IMAGE`, as it was before the drill
 */
export async function undoBadRelease({ client, ref }: ClusterApp, release: string): Promise<void> {
  const [, name, image] = /^([^=]+)=(.+)$/.exec(release) ?? [];
  if (name === undefined || image === undefined)
    throw new UserError(`"${release}" is not of the form SERVICE=IMAGE`);
  await changeApp(client, ref, replacing(name, missingImage(image), image));
}

/** The change applies only while the service has the image `from`. */
function replacing(name: string, from: string, to: string): (object: AppObject) => AppChange | undefined {
  return (object) =>
    imageOf(object, name) === from ? { spec: withImages(object.spec, { [name]: to }) } : undefined;
}

function imageOf({ spec }: AppObject, name: string): string | undefined {
  return spec.services[name]?.image;
}

/** The missing tag is in the same repository, so that no other registry is contacted. */
export function missingImage(image: string): string {
  return `${image.replace(/@.*$/, '').replace(/:[^:/]*$/, '')}:${TAG}`;
}

type ReleaseOutcome = 'waits' | 'rolled-back' | 'ready' | 'replaced';

const WRONG: Readonly<Record<Exclude<ReleaseOutcome, 'rolled-back'>, string>> = {
  waits: 'was not rolled back yet',
  ready: 'was taken for ready',
  replaced: 'was replaced by somebody else',
};

/** Returns the outcome of the release that has this generation of the App. Pure. */
export function releaseOutcome(object: AppObject, generation: number | undefined): ReleaseOutcome {
  if (object.metadata.generation !== generation) return 'replaced';
  const { state } = readinessOf(object);
  if (state === 'ready') return 'ready';
  return state !== 'unseen' && appCondition(object, 'RolledBack')?.status === 'True'
    ? 'rolled-back'
    : 'waits';
}
