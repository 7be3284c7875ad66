/** The schema of the database and of the migrations. */
import { z } from 'zod';
import { resources } from './resources-schema.ts';
import { durationWithin, filePath, group, imageName, label, objectName, size, text } from './schema-terms.ts';
import { replicasSource, urlSource } from './value-source.ts';

export const database = group('topology and more', {
  topology: z
    .enum(['single', 'replication', 'galera', 'external'], {
      error: 'single, replication, galera or external',
    })
    .describe(
      'single: one MariaDB; replication: with replicas; galera: a Galera cluster; external: your own.',
    ),
  instances: z
    .int({ error: 'a whole number from 2 to 9' })
    .min(2, { error: 'a whole number from 2 to 9' })
    .max(9, { error: 'a whole number from 2 to 9' })
    .optional()
    .describe('How many servers there are with topology replication or galera; 3 without it.'),
  withoutReplicas: z
    .enum(['wait', 'write'], { error: 'wait or write' })
    .optional()
    .describe('Whether writes wait while no replica can acknowledge them, or are made at the primary alone.'),
  failoverTimeout: durationWithin('1s', '60s', '2s')
    .optional()
    .describe(
      'How long the primary of several servers may be unresponsive before a failover; 2s without it.',
    ),
  name: text('a name of at most 64 letters, digits and _, not one of the server itself', {
    pattern: /^[A-Za-z0-9_]+$/,
    longest: 64,
  })
    .refine(isFreeDatabaseName, { error: 'another name: the server itself has a database of this name' })
    .optional()
    .describe('The name of the database; by default that of the application, with _ for -.'),
  memory: size('8Mi', '1024Gi', '128Mi').describe('The memory for cached data (InnoDB buffer pool).'),
  storage: size('256Mi', '65536Gi', '10Gi').describe('The size of the volume on a cluster.'),
  storageClass: objectName('the name of a storage class')
    .optional()
    .describe("The storage class of the volume on a cluster; without it the cluster's default."),
  existingSecret: objectName('the name of a secret')
    .optional()
    .describe('A Secret of your own with the passwords on a cluster, a key for each account.'),
  resources: resources.optional().describe('What the server takes of a node of the cluster.'),
  url: urlSource.optional(),
  replicas: replicasSource.optional(),
});

export const ledger = group('store', {
  store: z
    .enum(['database'], { error: 'database' })
    .describe("database: the logs are in the application's own database."),
});

export const migrations = group('path, run, image, configMap', {
  path: filePath
    .default('./migrations')
    .describe('The folder with the files V1__name.sql, V2__name.sql, ... on a machine.'),
  run: text('the command that migrates the database', { pattern: /\S/ })
    .optional()
    .describe('In place of files: a command that migrates, such as python manage.py migrate.'),
  service: label
    .optional()
    .describe('The service whose environment and image that command gets; without it the first one.'),
  timeout: durationWithin('1s', '576h', '10m')
    .optional()
    .describe('How long that command may run before it is stopped and has failed; no limit without it.'),
  image: imageName.optional().describe('The image that has the files in /migrations, for a cluster.'),
  configMap: objectName('the name of a ConfigMap')
    .optional()
    .describe('The ConfigMap that has the files as its keys, for a cluster.'),
})
  .refine(({ image, configMap }) => image === undefined || configMap === undefined, {
    error: 'image or configMap, not both',
  })
  .meta({ not: { required: ['image', 'configMap'] } });

/** The databases that a MariaDB server has by itself. */
export function isFreeDatabaseName(name: string): boolean {
  return !['mysql', 'sys', 'information_schema', 'performance_schema'].includes(name.toLowerCase());
}
