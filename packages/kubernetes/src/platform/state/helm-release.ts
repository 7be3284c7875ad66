/**
 * Adopts the spec of a Helm release. Helm 3 patches an App with the difference between two releases, so values that a
 * failed release set would remain. The chart therefore puts the whole spec in an annotation that differs for each
 * release, and the controller adopts it once.
 */
import { isDeepStrictEqual } from 'node:util';
import { parseJson, valueAt } from '@holdfast/base';
import { RESOURCE_TYPES, type KubeClient } from '@holdfast/kube';
import { digest } from '../objects/manifest.ts';
import { ANNOTATIONS } from '../objects/names.ts';
import type { AppObject } from '../observe/kinds.ts';

/**
 * Returns the spec of a release that has not been adopted yet. An unreadable annotation is ignored, and the App's own
 * spec applies.
 */
export function unadoptedRelease({
  metadata: { annotations = {} },
}: AppObject): { spec: object; mark: string } | undefined {
  const text = annotations[ANNOTATIONS.release];
  if (text === undefined) return undefined;
  const mark = digest(text);
  if (annotations[ANNOTATIONS.taken] === mark) return undefined;
  const spec = specIn(text);
  return spec && { spec, mark };
}

function specIn(text: string): object | undefined {
  const spec = valueAt(parseJson(text), 'spec');
  return typeof spec === 'object' && spec !== null ? spec : undefined;
}

/**
 * @returns whether the App was changed
 * @throws a conflict when the App has changed since it was read
 */
export async function adoptRelease(client: KubeClient, app: AppObject): Promise<boolean> {
  const release = unadoptedRelease(app);
  if (release === undefined) return false;
  const { name, namespace = '', resourceVersion, annotations } = app.metadata;
  const taken = { [ANNOTATIONS.taken]: release.mark };
  if (isDeepStrictEqual(release.spec, app.spec)) {
    const metadata = { resourceVersion, annotations: taken };
    await client.mergePatch(RESOURCE_TYPES.App, { namespace, name }, { metadata });
  } else
    await client.replace({
      ...app,
      spec: release.spec,
      metadata: { ...app.metadata, annotations: { ...annotations, ...taken } },
    });
  return true;
}
