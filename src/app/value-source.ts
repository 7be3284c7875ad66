/** Where the values of variables come from: a map with exactly one source, told by its key. */
import { z } from 'zod';
import { isMap } from '../base/raw-value.ts';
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
    .describe('The value itself; for what is no secret.'),
  from: variableName.optional().describe('The variable of the calling shell that has the value.'),
  file: filePath.optional().describe('The file that has the value, relative to the folder of this file.'),
  secret: objectName('the name of a secret')
    .optional()
    .describe('The secret that has the value under `key`; on a machine the folder .holdfast/secrets/SECRET.'),
  key: text('a key: letters, digits, -, _ and .', {
    pattern: /^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$/,
    longest: 253,
  })
    .optional()
    .describe('The key inside the secret, or the variable of the other service.'),
};

const ENV_SOURCE = 'exactly one of value, generate, from, file, secret with key, service';
/** For those who write `NAME: text`, as other tools have it. */
const PLAIN_VALUE =
  'the source of the value; for plain text write { value: ... }, a number or true in quotes';

/** The source of one environment variable. */
export const envSource = z
  .strictObject(
    {
      ...sourceShape,
      generate: wholeNumber(16, 1024, 'bytes')
        .optional()
        .describe('A random value of so many bytes, made once and kept.'),
      service: label
        .optional()
        .describe('The service that has the same value, under `key` or the same name.'),
    },
    { error: ({ input }) => (isMap(input) ? ENV_SOURCE : PLAIN_VALUE) },
  )
  .refine(hasOneSource, { error: ENV_SOURCE })
  .meta({
    description: 'Where the value of the variable comes from.',
    oneOf: [...['value', 'generate', 'from', 'file'].map(withoutKey), withKey, { required: ['service'] }],
  });

const URL_SOURCE = 'exactly one of value, from, file, secret with key';

/** The source of what leads to a server that Holdfast does not run. */
const serverSource = z
  .strictObject(sourceShape, { error: URL_SOURCE })
  .refine(hasOneSource, { error: URL_SOURCE })
  .meta({ oneOf: [...['value', 'from', 'file'].map(withoutKey), withKey] });

export const urlSource = serverSource.describe(
  'Where the URL of your own server comes from, for example { from: DATABASE_URL }.',
);

export const replicasSource = serverSource.describe(
  'Where the URLs of its replicas come from, spaces between them; a backfill waits for those.',
);

export type EnvSource = z.output<typeof envSource>;
