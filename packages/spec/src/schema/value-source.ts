/** The schema of a value's source, which is a map with exactly one kind of source. */
import * as z from 'zod';
import { isMap } from '@holdfast/base';
import {
  absolutePath,
  filePath,
  group,
  label,
  listOf,
  mapOf,
  objectName,
  text,
  variableName,
  wholeNumber,
} from './schema-terms.ts';

const withKey = { required: ['secret', 'key'] };
const configMapWithKey = { required: ['configMap', 'key'] };

function withoutKey(source: string): object {
  return { required: [source], not: { required: ['key'] } };
}

function hasOneSource(source: Readonly<Record<string, unknown>>): boolean {
  const { key, ...sources } = source;
  const [only, ...others] = Object.keys(sources);
  if (only === undefined || others.length > 0) return false;
  if (only === 'secret' || only === 'configMap') return key !== undefined;
  return key === undefined || only === 'service';
}

export const secretName = objectName('the name of a secret');
export const secretKey = text('a key: letters, digits, -, _ and .', {
  pattern: /^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$/,
  longest: 253,
});

const sourceShape = {
  value: text('text (a number or true needs quotes)', {})
    .optional()
    .describe('A literal value, for anything that is not secret.'),
  from: variableName.optional().describe('The name of a variable in the calling shell.'),
  file: filePath.optional().describe('A file with the value, relative to the folder of holdfast.yaml.'),
  secret: secretName
    .optional()
    .describe('The Secret with the value under `key`, or on a machine the folder .holdfast/secrets/SECRET.'),
  key: secretKey
    .optional()
    .describe('The key inside the Secret or ConfigMap, or the variable of the other service.'),
};

const configMap = objectName('the name of a ConfigMap')
  .optional()
  .describe('The ConfigMap with the value under `key`. A machine reads it like a secret.');

const ENV_SOURCE =
  'exactly one of value, generate, from, file, secret with key, configMap with key, service, variable, template';
/** The hint for users who write `NAME: text`, as they would in other tools. */
const PLAIN_VALUE =
  'the source of the value; for plain text write { value: ... }, a number or true in quotes';

/** The source of one environment variable. */
export const envSource = z
  .strictObject(
    {
      ...sourceShape,
      generate: wholeNumber(16, 1024, 'bytes')
        .optional()
        .describe('The length in bytes of a random value that is generated once and kept.'),
      service: label
        .optional()
        .describe('Another service whose variable (`key`, or the same name) supplies the value.'),
      configMap,
      variable: variableName
        .optional()
        .describe('A variable that Holdfast sets, such as DATABASE_PASSWORD, to pass under this name.'),
      template: text('text with ${NAME} for a variable, and $$ for a dollar sign', {
        pattern: /^([^$]|\$\$|\$\{[A-Za-z_][A-Za-z0-9_]*\})*$/,
        longest: 2_000,
      })
        .optional()
        .describe("Text in which ${NAME} stands for one of Holdfast's variables or of the service's own."),
    },
    { error: ({ input }) => (isMap(input) ? ENV_SOURCE : PLAIN_VALUE) },
  )
  .refine(hasOneSource, { error: ENV_SOURCE })
  .meta({
    description: 'Where the value of the variable comes from.',
    oneOf: [
      ...['value', 'generate', 'from', 'file', 'variable', 'template'].map(withoutKey),
      withKey,
      configMapWithKey,
      { required: ['service'] },
    ],
  });

const FILE_SOURCE = 'exactly one of file, value, secret with key, configMap with key';

const fileSource = z
  .strictObject(
    {
      file: filePath.optional().describe('The file to mount, relative to the folder of holdfast.yaml.'),
      value: sourceShape.value.describe("The file's text."),
      secret: sourceShape.secret,
      configMap,
      key: sourceShape.key.describe('The key inside the Secret or ConfigMap.'),
    },
    {
      error: ({ input }) =>
        isMap(input) ? FILE_SOURCE : 'the source of the file, such as { file: ./app.ini }',
    },
  )
  .refine(hasOneSource, { error: FILE_SOURCE })
  .meta({
    description: 'Where the content of the file comes from.',
    oneOf: [...['file', 'value'].map(withoutKey), withKey, configMapWithKey],
  });

export const files = mapOf(absolutePath, fileSource, {
  error: 'a map from a path to its source, such as /etc/app.ini: { file: ./app.ini }',
  most: 30,
});

const ONE_SET = 'exactly one of file, secret, configMap';

const variableSet = group(ONE_SET, {
  file: filePath
    .optional()
    .describe('A file with lines NAME=value, relative to the folder of holdfast.yaml.'),
  secret: objectName('the name of a secret')
    .optional()
    .describe('A Secret, or on a machine the folder .holdfast/secrets/SECRET, with one variable per key.'),
  configMap: configMap.describe('A ConfigMap with one variable per key. A machine reads it like a secret.'),
})
  .refine((set) => Object.keys(set).length === 1, { error: ONE_SET })
  .meta({
    description: 'One set of variables.',
    oneOf: ['file', 'secret', 'configMap'].map((name) => ({ required: [name] })),
  });

export const envFrom = listOf(variableSet, '[{ file: app.env }, { secret: mail }]', 20);

const URL_SOURCE = 'exactly one of value, from, file, secret with key';

/** The source of an external server's URL. */
const serverSource = z
  .strictObject(sourceShape, { error: URL_SOURCE })
  .refine(hasOneSource, { error: URL_SOURCE })
  .meta({ oneOf: [...['value', 'from', 'file'].map(withoutKey), withKey] });

export const urlSource = serverSource.describe(
  'The source of the URL of an external server, such as { from: DATABASE_URL }.',
);

export const replicasSource = serverSource.describe(
  'The source of the space-separated URLs of external replicas, which backfills wait for.',
);

const SECRET_SOURCE = 'exactly one of secret with key, from, file';
const { value: _literal, ...secretShape } = sourceShape;

/** The source of a value that must not stand in the file, which plans and differences show. */
export const secretSource = z
  .strictObject(secretShape, { error: SECRET_SOURCE })
  .refine(hasOneSource, { error: SECRET_SOURCE })
  .meta({ oneOf: [...['from', 'file'].map(withoutKey), withKey] });

export type EnvSource = z.output<typeof envSource>;
