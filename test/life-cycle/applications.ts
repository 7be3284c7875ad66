/** The features that an application may combine, and the `holdfast.yaml` that they give. */
import type { Random } from '../support/random.ts';

export const FEATURES = {
  topology: ['single', 'replication', 'galera'],
  migrations: ['files', 'command'],
  store: ['folder', 's3'],
  volume: [true, false],
  job: [true, false],
  secrets: [true, false],
  settings: [true, false],
  handoff: [true, false],
  ledger: [true, false],
  /** The life begins with the previous release. */
  upgrade: [true, false],
} as const;

export type Application = { readonly [Name in keyof typeof FEATURES]: (typeof FEATURES)[Name][number] };

/** Each pair of values of two features is in one of these. A digit is the index of a value, in the order of `FEATURES`. */
export const APPLICATIONS: readonly Application[] = [
  '0000000000',
  '0011100011',
  '0110111101',
  '1001011100',
  '1100001011',
  '1111110110',
  '2001101111',
  '2110010000',
].map((digits) => applicationOf((values, index) => values[Number(digits[index])]));

export function randomApplication(random: Random): Application {
  return applicationOf((values) => random.pick(values));
}

function applicationOf(choose: (values: readonly unknown[], index: number) => unknown): Application {
  const chosen = Object.entries(FEATURES).map(([name, values], index) => [name, choose(values, index)]);
  return Object.fromEntries(chosen) as Application;
}

export function nameOf(application: Application): string {
  return Object.entries(application)
    .flatMap(([name, value]) => (value === false ? [] : [value === true ? name : value]))
    .join(', ');
}

/** What the user changes in the course of a life. */
export interface Release {
  readonly version: string;
  readonly topology: Application['topology'];
  /** One statement for each migration. */
  readonly schema: readonly string[];
  readonly rowFormat: 'dynamic' | 'compact';
}

export function fileOf(application: Application, release: Release, backup: object): object {
  const { migrations, volume, job, secrets, settings, handoff, ledger } = application;
  const env = {
    VERSION: { value: release.version },
    ...(migrations === 'command' && { SCHEMA: { value: JSON.stringify(release.schema) } }),
    ...(secrets && { TOKEN: { generate: 16 }, MAIL: { secret: 'mail', key: 'password' } }),
  };
  const web = {
    run: 'node server.cjs',
    instances: { min: 2, max: 3 },
    health: { ready: '/ready', start: '20s' },
    stateful: { key: { header: 'x-user' }, handoff, drain: handoff ? '1m' : '1s' },
    env,
    ...(volume && { volumes: { receipts: { path: '/receipts' } } }),
  };
  return {
    name: 'bank',
    services: { web },
    router: { port: 0 },
    database: {
      topology: release.topology,
      memory: '32Mi',
      ...(settings && { settings: { innodb_default_row_format: release.rowFormat, max_connections: 90 } }),
    },
    migrations: migrations === 'files' ? { path: './migrations' } : { run: 'node server.cjs migrate' },
    backup,
    // The schedule is 29 February, so that the job runs only on request.
    ...(job && {
      jobs: { interest: { service: 'web', command: 'node server.cjs interest', schedule: '0 0 29 2 *' } },
    }),
    ...(ledger && { ledger: { store: 'database' } }),
  };
}
