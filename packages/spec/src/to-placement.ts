/** Merges the App's defaults for placement and resources with the keys of one component. Pure. */
import { defined } from '@holdfast/base';
import type { Placement, Resources } from './model.ts';
import type { AppFile } from './schema/app-schema.ts';
import type { PlacementInFile } from './schema/placement-schema.ts';

/** Labels and annotations are merged by key. Any other key replaces the default, so an empty one removes it. */
export function toPlacement(defaults: PlacementInFile, own: PlacementInFile = {}): Placement | undefined {
  const { nodeSelector, tolerations, affinity, priorityClassName, serviceAccount } = { ...defaults, ...own };
  const podLabels = { ...defaults.podLabels, ...own.podLabels };
  const podAnnotations = { ...defaults.podAnnotations, ...own.podAnnotations };
  const all = {
    nodeSelector,
    tolerations,
    affinity,
    priorityClassName,
    podLabels,
    podAnnotations,
    serviceAccount,
  };
  const set = Object.entries(defined(all)).filter(([, value]) => Object.keys(value).length > 0);
  return set.length === 0 ? undefined : Object.fromEntries(set);
}

/** Each amount comes from the last of `layers` that has it. */
export function toResources(...layers: readonly AppFile['resources'][]): Resources | undefined {
  const last = (amountOf: (layer: AppFile['resources']) => number | undefined): number | undefined =>
    layers.map(amountOf).findLast((amount) => amount !== undefined);
  const requests = defined({ cpu: last((layer) => layer?.cpu), memory: last((layer) => layer?.memory) });
  const limits = defined({
    cpu: last((layer) => layer?.limits?.cpu),
    memory: last((layer) => layer?.limits?.memory),
  });
  const resources = { ...requests, ...(Object.keys(limits).length === 0 ? {} : { limits }) };
  return Object.keys(resources).length === 0 ? undefined : resources;
}
