/**
 * Generates the parts of the charts that follow from the file's schema: the values schema of `app` and the App CRD. It
 * also copies the version of package.json into both charts. Run it after changing either; a test fails when they are
 * stale.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { stringify } from 'yaml';
import { version } from '@holdfast/base/processes';
import {
  appCustomResourceDefinition,
  clusterFileSchema,
  type FileSchema,
} from '@holdfast/kubernetes/testing';

const BY = 'Written by scripts/charts.ts.';

/** Returns the values schema of the chart `app`: that of a file for a cluster, plus `global`. */
export function appValuesSchema(): string {
  const schema = withoutConditions(clusterFileSchema());
  const values = {
    ...schema,
    $comment: BY,
    title: 'Values of the chart app: a holdfast.yaml',
    properties: { ...schema.properties, global: GLOBAL },
  };
  return `${JSON.stringify(values, undefined, 2)}\n`;
}

/** Helm's message for a failed conditional schema is useless, so the chart's templates check these instead. */
function withoutConditions(schema: FileSchema): FileSchema {
  const { oneOf: _oneOf, anyOf: _anyOf, not: _not, ...rest } = schema;
  const { properties, additionalProperties: values, items } = rest;
  return {
    ...rest,
    ...(properties === undefined
      ? {}
      : {
          properties: Object.fromEntries(
            Object.entries(properties).map(([key, child]) => [key, withoutConditions(child)]),
          ),
        }),
    ...(typeof values === 'object' ? { additionalProperties: withoutConditions(values) } : {}),
    ...(items === undefined ? {} : { items: withoutConditions(items) }),
  };
}

/** Returns the App CRD as a Helm template. */
export function definitionTemplate(): string {
  const definition = appCustomResourceDefinition() as { metadata: object };
  const metadata = { ...definition.metadata, annotations: { 'helm.sh/resource-policy': 'keep' } };
  const text = stringify({ ...definition, metadata }, { lineWidth: 0, aliasDuplicateObjects: false });
  const labels = '  labels: {{- include "holdfast.labels" . | nindent 4 }}\n';
  return [
    `{{- /* ${BY} */ -}}\n{{- if .Values.crd.install -}}\n`,
    escaped(text).replace('  annotations:\n', `${labels}  annotations:\n`),
    '{{- end }}\n',
  ].join('');
}

/** Escapes text so that Helm finds no template actions in it. */
function escaped(text: string): string {
  return text.replaceAll('{{', '{{ "{{" }}');
}

/** What belongs to the chart and not to the file; other charts have their own keys beside `holdfast`. */
const GLOBAL = {
  type: 'object',
  description: 'What is not part of holdfast.yaml.',
  properties: {
    holdfast: {
      type: 'object',
      additionalProperties: false,
      properties: {
        image: {
          type: 'object',
          description: 'The image of Holdfast.',
          additionalProperties: false,
          properties: {
            repository: { type: 'string', minLength: 1 },
            tag: { type: 'string', pattern: '^[A-Za-z0-9_.-]*$' },
            digest: { type: 'string', pattern: '^(sha256:[0-9a-f]{64})?$' },
            pullPolicy: { type: 'string', enum: ['Always', 'IfNotPresent', 'Never'] },
          },
        },
        waitSeconds: {
          type: 'integer',
          description:
            'How long the application may take until it is ready; 0: does not wait. The default is as long as the file allows.',
          minimum: 0,
        },
        recreate: {
          type: ['string', 'number'],
          description: 'Any new text makes this release one without overlap.',
        },
        deleteData: {
          type: 'boolean',
          description: 'Whether volumes and passwords go with the application.',
        },
      },
    },
  },
};

/** A Chart.yaml with the package's version, which is also the default tag of the images. */
function versioned(file: string): string {
  return readFileSync(new URL(`../${file}`, import.meta.url), 'utf8')
    .replace(/^version: .*$/m, `version: ${version()}`)
    .replace(/^appVersion: .*$/m, `appVersion: '${version()}'`);
}

/** The files by their paths, relative to the repository. */
export function chartFiles(): Record<string, string> {
  return {
    'charts/app/Chart.yaml': versioned('charts/app/Chart.yaml'),
    'charts/holdfast/Chart.yaml': versioned('charts/holdfast/Chart.yaml'),
    'charts/app/values.schema.json': appValuesSchema(),
    'charts/holdfast/templates/crd.yaml': definitionTemplate(),
  };
}

if (import.meta.main)
  for (const [file, text] of Object.entries(chartFiles()))
    writeFileSync(new URL(`../${file}`, import.meta.url), text);
