/** The objects of the chart `holdfast` with its default values, marked so that `helm install holdfast` can adopt them. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { valueAt } from '@holdfast/base';
import { PACKAGE_FOLDER, version } from '@holdfast/base/processes';
import type { KubeObject } from '@holdfast/kube';
import { appCustomResourceDefinition } from '../../../platform/crd/app-definition.ts';
import { ARCHITECTURE_LABEL } from '../../../platform/objects/names.ts';
import { INSTALLED_BY } from './controller-plan.ts';

export const CONTROLLER = { namespace: 'holdfast-system', name: 'holdfast' } as const;

export interface ControllerSettings {
  /** The references of the images `holdfast` and `holdfast-database`. */
  readonly images: ReadonlyMap<string, string>;
  readonly pullSecret: string | undefined;
  /** The only one that its image is built for. */
  readonly architecture?: string;
}

const RELEASE = {
  'meta.helm.sh/release-name': CONTROLLER.name,
  'meta.helm.sh/release-namespace': CONTROLLER.namespace,
};

/** The Deployment is last, so that its presence shows that the rest has been applied. */
export function controllerObjects({ images, pullSecret, architecture }: ControllerSettings): KubeObject[] {
  let text = readFileSync(join(PACKAGE_FOLDER, 'charts/controller.yaml'), 'utf8');
  for (const [name, image] of images) text = text.replaceAll(`localhost/${name}:${version()}`, image);
  const objects = parseAllDocuments(text).flatMap((document) => (document.toJS() as KubeObject | null) ?? []);
  const deployment = objects.find(({ kind }) => kind === 'Deployment');
  if (deployment === undefined) throw new Error('charts/controller.yaml has no Deployment');
  Object.assign(valueAt(deployment, 'spec', 'template', 'spec') as object, {
    ...(pullSecret === undefined ? {} : { imagePullSecrets: [{ name: pullSecret }] }),
    ...(architecture === undefined ? {} : { nodeSelector: { [ARCHITECTURE_LABEL]: architecture } }),
  });
  const definition = appCustomResourceDefinition() as KubeObject;
  const { labels = {} } = deployment.metadata;
  return [
    annotated(
      { ...definition, metadata: { ...definition.metadata, labels } },
      { 'helm.sh/resource-policy': 'keep' },
    ),
    ...objects.filter((object) => object !== deployment).map((object) => annotated(object, {})),
    annotated(deployment, { [INSTALLED_BY]: 'holdfast deploy' }),
  ];
}

function annotated(object: KubeObject, added: Readonly<Record<string, string>>): KubeObject {
  const annotations = { ...object.metadata.annotations, ...RELEASE, ...added };
  return { ...object, metadata: { ...object.metadata, annotations } };
}
