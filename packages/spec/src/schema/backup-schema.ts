/** The schema of `backup`. */
import { bech32 } from '@scure/base';
import * as z from 'zod';
import { BUCKET_URLS, LOCATION_PATTERN } from '@holdfast/backup/options';
import { parseDuration } from '@holdfast/base/text';
import {
  cronSchedule,
  durationWithin,
  group,
  mapOf,
  objectName,
  sizeWithin,
  text,
  trueOrFalse,
} from './schema-terms.ts';

const DAY_MS = 86_400_000;

const schedule = cronSchedule('a cron schedule in UTC such as "0 3 * * *"');

const RECIPIENT = 'an age public key, which begins with age1';
const recipient = text(RECIPIENT, { pattern: /^age1[a-z0-9]+$/, longest: 4_000 })
  .refine((key) => bech32.decodeUnsafe(key, false) !== undefined, { error: RECIPIENT })
  .describe('One public key, as age-keygen prints it.');

const period = text('a period such as 30d or 12h', {
  pattern: /^[1-9][0-9]{0,4}(d|h|m|s)$/,
  longest: 6,
}).transform((given) => (given.endsWith('d') ? Number.parseInt(given, 10) * DAY_MS : parseDuration(given)));

export const backup = group('to and more', {
  to: text(`a folder such as ../shop-backups, or ${BUCKET_URLS}`, {
    pattern: LOCATION_PATTERN,
    longest: 800,
  }).describe('A folder, which is a volume on Kubernetes, or a URL with s3://, gs:// or azure://.'),
  endpoint: text('a URL such as https://s3.example.com', {
    pattern: /^https?:\/\/[A-Za-z0-9.:[\]-]+(\/[A-Za-z0-9._/-]*)?$/,
    longest: 500,
  })
    .optional()
    .describe("The URL of the store, unless it is Amazon's, Google's or Azure's usual one."),
  region: text('a region such as eu-central-1', { pattern: /^[A-Za-z0-9-]+$/, longest: 100 })
    .optional()
    .describe("The bucket's region, by default AWS_REGION or us-east-1."),
  secret: objectName('the name of a secret')
    .optional()
    .describe("The secret with the store's credentials. Without it, the cloud identity is used."),
  proxy: text('a URL without a password, such as http://proxy.example:3128', {
    pattern: /^https?:\/\/[A-Za-z0-9.:[\]-]+\/?$/,
    longest: 300,
  })
    .optional()
    .describe('The proxy through which the store is reached, on a machine by default HTTPS_PROXY.'),
  ca: text('certificates in PEM, which begin with -----BEGIN CERTIFICATE-----', {
    pattern: /^(-----BEGIN CERTIFICATE-----[A-Za-z0-9+/=\s]+-----END CERTIFICATE-----\s*)+$/,
    longest: 20_000,
  })
    .optional()
    .describe("A private certificate authority that has signed the store's certificate, in PEM."),
  interval: durationWithin('400ms', '50s', '5s')
    .optional()
    .describe(
      'How often new writes are archived, by default 400ms. A disaster loses the writes of that long.',
    ),
  keep: period.prefault('30d').describe('How far back any time can be restored.'),
  schedule: schedule.default('0 3 * * *').describe('When base backups are taken, as a cron schedule in UTC.'),
  snapshots: schedule
    .optional()
    .describe(
      'When volumes are backed up, as a cron schedule in UTC. By default, each change is within 30 s.',
    ),
  verify: schedule
    .optional()
    .describe('When a restore is compared with the live data, as a cron schedule in UTC.'),
  encrypt: z
    .array(recipient, { error: 'a list of age public keys' })
    .max(20, { error: 'at most 20 keys' })
    .default([])
    .describe(
      'The age public keys that everything is encrypted to. Without them, only the secrets are encrypted.',
    ),
  userSecrets: trueOrFalse
    .optional()
    .describe(
      'Whether the secrets from `holdfast secret set` are backed up, encrypted. By default they are.',
    ),
  site: group('url and delay', {
    url: text('a URL without a path, such as https://west.example.com', {
      pattern: /^https?:\/\/([A-Za-z0-9][A-Za-z0-9.-]*|\[[0-9A-Fa-f:]+\])(:[0-9]{1,5})?\/?$/,
      longest: 300,
    })
      .refine((url) => URL.canParse(url), { error: 'a valid URL' })
      .optional()
      .describe('Where the other sites forward requests to while this one is the primary site.'),
    delay: period.optional().describe('How far this site stays behind on purpose while it is a replica.'),
  })
    .optional()
    .describe('Makes this one of several sites. One writes the archive, and the others follow it.'),
  storage: sizeWithin('256Mi', '65536Gi', '20Gi')
    .optional()
    .describe(
      "The initial size of a folder's volume on Kubernetes, by default twice that of what it backs up.",
    ),
  storageClass: objectName('the name of a storage class')
    .optional()
    .describe("The storage class of a folder's volume on Kubernetes, by default the cluster's."),
  scratch: z
    .enum(['volume', 'node'], { error: 'volume or node' })
    .optional()
    .describe('Where restores run on Kubernetes, by default on a volume if the cluster provisions those.'),
  serviceAccountAnnotations: mapOf(
    text('the name of an annotation', { pattern: /^[A-Za-z0-9][A-Za-z0-9./_-]*$/, longest: 316 }),
    text('text', { longest: 2_000 }).describe("The annotation's value."),
    { error: 'a map of annotations', most: 20 },
  )
    .optional()
    .describe("Annotations that give the backup pod's service account a cloud identity on Kubernetes."),
});
