/** Turns the chart `app` and an application's bundle into the files of a chart that needs no further values. Pure. */
import { parse } from 'yaml';
import { entriesOf, valueAt } from '@holdfast/base';
import { toYaml } from '@holdfast/base/yaml';
import type { Manifest } from '../../platform/objects/manifest.ts';
import type { Bundle } from '../deploy/bundle.ts';
import type { ImageParts } from './pin-images.ts';

/** The text of each file, by its path in the chart. */
export type ChartFiles = Readonly<Record<string, string>>;

/** The first line of the generated files, by which a later export recognizes the folder. */
export const EXPORT_HEADER = '# Written by `holdfast export`, which overwrites any change to this file.';

/**
 * An upload must outlive its release, because old pods and the last known good spec still mount it. Client-side apply would copy it
 * into an annotation, which is limited to 256 KiB.
 */
const UPLOAD_ANNOTATIONS = {
  'helm.sh/resource-policy': 'keep',
  'argocd.argoproj.io/sync-options': 'Prune=false,ServerSideApply=true',
  'argocd.argoproj.io/compare-options': 'IgnoreExtraneous',
};

export function exportedChart(
  chart: ChartFiles,
  { spec, files }: Bundle,
  holdfast: ImageParts,
  waitSeconds: number,
): ChartFiles {
  const defaults = valueAt(parse(chart['values.yaml'] ?? ''), 'global', 'holdfast') as { image: object };
  const global = { holdfast: { ...defaults, image: { ...defaults.image, ...holdfast }, waitSeconds } };
  return {
    ...chart,
    'values.yaml': `${EXPORT_HEADER}\n${toYaml({ ...spec, global })}`,
    'templates/uploads.yaml': `{{- /* ${EXPORT_HEADER.slice(2)} */}}\n${files.map(uploadTemplate).join('')}`,
  };
}

function uploadTemplate({ metadata, data, ...object }: Manifest): string {
  const labels = { ...metadata.labels, 'app.kubernetes.io/managed-by': 'Helm' };
  const own = { name: metadata.name, labels, annotations: UPLOAD_ANNOTATIONS };
  return [
    `---\n${toYaml({ ...object, metadata: own })}`,
    '  namespace: {{ .Release.Namespace | quote }}\n',
    entriesOf(data).length === 0 ? '' : 'data:\n',
    ...entriesOf(data).map(([key, text]) => `  ${quoted(key)}: ${quoted(String(text))}\n`),
  ].join('');
}

/**
 * Returns a YAML string that passes through Helm unchanged, which a migration's checksum depends on. Helm would evaluate `{{` and
 * delete `<no value>`, and its parser rejects or folds the other characters.
 */
function quoted(text: string): string {
  return JSON.stringify(text).replaceAll(
    /\{(?=\{)|<(?=no value>)|[\u007f-\u009f\u2028\u2029\ufeff\ufffe\uffff]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
