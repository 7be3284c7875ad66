/** The schema of a value's source, which is a map with exactly one kind of source. */
import { z } from 'zod';
import { isMap } from '../../base/raw-value.ts';
import { filePath, label, objectName, text, variableName, wholeNumber } from './schema-terms.ts';

const withKey = { required: ['secret', 'key'] };

function withoutKey(source: string): object {
  return { required: [source], not: { required: ['key'] } };
}

function hasOneSource(source: Readonly<Record<string, unknown>>): boolean {
  const { key, ...sources } = source;
  const [only, ...others] = Object.keys(sources);
  if (only === undefined || others.length > 0) return false;
  if (only === 'secret') return key !== undefined;
  return key === undefined || only === 'service';
}

const sourceShape = {
  value: text('text (a number or true needs quotes)', {})
    .optional()
    .describe('A literal value, for anything that is not secret.'),
  from: variableName.optional().describe('The name of a variable in the calling shell.'),
  file: filePath.optional().describe('A file with the value, relative to the folder of holdfast.yaml.'),
  secret: objectName('the name of a secret')
    .optional()
    .describe('The Secret with the value under `key`, or on a machine the folder .holdfast/secrets/SECRET.'),
  key: text('a key: letters, digits, -, _ and .', {
    pattern: /^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$/,
    longest: 253,
  })
    .optional()
    .describe('The key inside the secret, or the variable of the other service.'),
};

const ENV_SOURCE = 'exactly one of value, generate, from, file, secret with key, service';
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
    },
    { error: ({ input }) => (isMap(input) ? ENV_SOURCE : PLAIN_VALUE) },
  )
  .refine(hasOneSource, { error: ENV_SOURCE })
  .meta({
    description: 'Where the value of the variable comes from.',
    oneOf: [...['value', 'generate', 'from', 'file'].map(withoutKey), withKey, { required: ['service'] }],
  });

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

export type EnvSource = z.output<typeof envSource>;
