/** The workloads and pods of an App `shop` in the namespace `team`, as earlier releases render them. */
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { valueAt } from '@holdfast/base';
import type { KubeObject } from '@holdfast/kube';
import { checkOut } from '@holdfast/testing/released';
import type { RenderContext } from '../src/platform/objects/application-objects.ts';
import type * as rendering from './simulation/rendered.ts';

export function imagesOf(version: string): RenderContext['images'] {
  return { holdfast: `holdfast:${version}`, database: `holdfast-database:${version}`, pullPolicy: 'Always' };
}

type Render = (spec: object, live?: readonly KubeObject[], restarts?: Record<string, number>) => KubeObject[];

/** Returns a function that renders an App's workloads as that release's controller would, or undefined in a shallow clone. */
export async function rendererOf(
  t: TestContext,
  commit: string,
  version: string,
): Promise<Render | undefined> {
  const release = await checkOut(commit, ['src', 'test/simulation', 'package.json']);
  if (release === undefined) return undefined;
  t.after(() => release[Symbol.asyncDispose]());
  const { rendered } = (await import(
    join(release.folder, 'test/simulation/rendered.ts')
  )) as typeof rendering;
  const secret = (name: string): undefined =>
    name === 'outside'
      ? ({ metadata: { name }, data: { url: btoa('mysql://a:b@c/d') } } as never)
      : undefined;
  return (spec, live = [], restarts = {}) => {
    const deployed: RenderContext['deployed'] = (service) =>
      live.find(({ metadata }) => metadata.name === `shop-${service}`)?.metadata.annotations;
    const objects = rendered(spec, { images: imagesOf(version), deployed, restarts, secret });
    return objects.filter(({ kind }) => kind === 'Deployment' || kind === 'StatefulSet');
  };
}

export function podsOf(workloads: readonly KubeObject[]): KubeObject[] {
  return workloads.map((workload) => {
    const { metadata, spec } = valueAt(workload, 'spec', 'template') as { metadata: object; spec: object };
    const name = `${workload.metadata.name}-0`;
    return { apiVersion: 'v1', kind: 'Pod', metadata: { ...metadata, name, namespace: 'team' }, spec };
  });
}
