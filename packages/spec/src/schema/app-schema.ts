/**
 * The schema of `holdfast.yaml`. It validates each key by itself, and the rules that span keys are in `cross-field.ts`.
 *
 * It must stay convertible to a structural Kubernetes schema: only strict objects, maps and lists, no unions but of scalars, and
 * conditions (`oneOf`, `anyOf`, `not`) that name only required keys. Every `error` completes the sentence "expected
 * ...", and every description is one sentence for editors. `platform-keys.ts` lists the keys that apply to one platform.
 */
import * as z from 'zod';
import { backup } from './backup-schema.ts';
import { database, ledger } from './database-schema.ts';
import { migrations } from './migrations-schema.ts';
import { environments } from './environment-schema.ts';
import { jobs } from './job-schema.ts';
import { maintenance, notify } from './operations-schema.ts';
import { placementShape } from './placement-schema.ts';
import { resources } from './resources-schema.ts';
import { routeKey, router } from './router-schema.ts';
import { group, label, listOf, mapOf, objectName, size, text, namespaceName } from './schema-terms.ts';
import { service, serviceName } from './service-schema.ts';
import { smoke } from './smoke-schema.ts';

const networkPolicy = group('enabled, monitoringNamespaces', {
  enabled: z
    .boolean({ error: 'true or false' })
    .optional()
    .describe('Whether the App has NetworkPolicies; by default it does.'),
  monitoringNamespaces: listOf(namespaceName.describe('One namespace.'), '[monitoring]', 10)
    .optional()
    .describe('The namespaces whose pods may scrape metrics.'),
});

/** The schema of the whole file. Its input is raw data from YAML or JSON. */
export const appFileSchema = group('name, services and more', {
  name: label.describe('The name of the application.'),
  services: mapOf(serviceName, service, {
    error: 'a map from the name of a service to the service',
    least: 1,
    tooFew: 'at least one service',
  }).describe('The services of the application.'),
  jobs: jobs.optional().describe('Commands that run on a schedule.'),
  routes: mapOf(routeKey, label, {
    error: 'a map from a path to the name of a service',
    least: 1,
    tooFew: 'at least one route',
  })
    .optional()
    .describe(
      'Maps path prefixes, with or without a host name, to services, and the most specific match wins.',
    ),
  router: router.prefault({}).describe('The entry point for users.'),
  database: database.optional().describe('The MariaDB database, which services get as DATABASE_URL.'),
  migrations: migrations
    .optional()
    .describe('The schema migrations, applied in order before new code starts.'),
  ledger: ledger
    .optional()
    .describe('Optional gapless transaction logs, which every service gets as LEDGER_URL.'),
  backup: backup.optional().describe('Continuous backups, from which any time can be restored.'),
  notify: notify.optional().describe('Who is told about problems that affect users or backups.'),
  maintenance: maintenance.optional().describe('What users get during `holdfast maintenance on`.'),
  logs: group('size', {
    size: size('64Ki', '10Gi', '10Mi').describe('The size limit of each log file on a machine.'),
  })
    .prefault({})
    .describe('The log files of the processes.'),
  smoke,
  imagePullSecrets: z
    .array(
      group('name', {
        name: objectName('the name of a secret').describe('The name of the Secret.'),
      }).describe('One Secret of type dockerconfigjson.'),
      {
        error: 'a list such as [{ name: registry }]',
      },
    )
    .max(20, { error: 'at most 20 secrets' })
    .default([])
    .describe('The Kubernetes Secrets with registry credentials, for all pods.'),
  ...placementShape,
  resources: resources
    .optional()
    .describe('The default Kubernetes resources of the services and the database.'),
  networkPolicy: networkPolicy.optional().describe('Who may connect to the pods on Kubernetes.'),
  environments: environments
    .optional()
    .describe('Named clusters and namespaces, for `holdfast deploy NAME`.'),
  acknowledge: listOf(
    text('a part of a warning', { pattern: /\S/, longest: 500 }).describe('A part of a warning.'),
    '[has no primary key]',
    100,
  )
    .optional()
    .describe(
      'Hides each warning about a table that contains one of these texts from `status` and the dashboard.',
    ),
  testing: z
    .boolean({ error: 'true or false' })
    .optional()
    .describe('Whether `holdfast capacity` and `holdfast drill` may run without `--yes`.'),
  paused: z
    .boolean({ error: 'true or false' })
    .default(false)
    .describe('Whether reconciliation on Kubernetes is suspended.'),
}).meta({ title: 'holdfast.yaml', description: 'An application that Holdfast runs.' });

/** The validated file, with defaults filled in and units resolved (ms, bytes, millicores, percent). */
export type AppFile = z.output<typeof appFileSchema>;

/** The file as the user writes it, which is also the spec of an App resource. It has no defaults, and units are text. */
export type AppSpec = z.input<typeof appFileSchema>;

export type ServiceSpec = AppSpec['services'][string];
