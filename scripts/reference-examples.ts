/** The examples in the reference of `holdfast.yaml`. A test checks that each is valid. */
import { placementShape } from '@holdfast/spec/testing';

export interface ReferenceSection {
  readonly title: string;
  /** The section documents these keys, and all below them that no other section names. */
  readonly keys: readonly string[];
  /** The page under docs/ that explains the topic. */
  readonly guide: string;
  /** YAML for one or more top-level keys. */
  readonly example: string;
}

export const SECTIONS: readonly ReferenceSection[] = [
  {
    title: 'Application',
    keys: ['name', 'testing', 'paused', 'imagePullSecrets', 'logs', 'acknowledge'],
    guide: 'getting-started/concepts.md',
    example: `name: shop
testing: true
imagePullSecrets: [{ name: registry }]
logs: { size: 50Mi }
acknowledge: [has no primary key]`,
  },
  {
    title: 'Network policies',
    keys: ['networkPolicy'],
    guide: 'kubernetes/network-policies.md',
    example: 'networkPolicy: { enabled: true, monitoringNamespaces: [monitoring] }',
  },
  {
    title: 'Services',
    keys: ['services'],
    guide: 'getting-started/running-your-application.md',
    example: `services:
  web:
    run: node web.js
    image: registry.example/shop/web:1.4.0
    resources: { cpu: 250m, memory: 256Mi }
  mail: { run: node mail.js, port: none, stop: 1m }`,
  },
  {
    title: 'Files',
    keys: ['services.NAME.files'],
    guide: 'getting-started/running-your-application.md#configuration-files',
    example: `services:
  web:
    image: wordpress:6-apache
    files:
      /usr/local/etc/php/conf.d/uploads.ini: { file: ./uploads.ini }`,
  },
  {
    title: 'Volumes',
    keys: ['services.NAME.volumes'],
    guide: 'guides/volumes.md',
    example: `services:
  web:
    image: wordpress:6-apache
    volumes:
      uploads: { path: /var/www/html/wp-content/uploads, size: 10Gi }`,
  },
  {
    title: 'Scheduled jobs',
    keys: ['jobs'],
    guide: 'guides/scheduled-jobs.md',
    example: `jobs:
  report: { service: web, command: node report.js, schedule: '0 6 * * 1', timeZone: Europe/Berlin }`,
  },
  {
    title: 'Placement and identity',
    keys: ['', 'services.NAME.', 'database.']
      .flatMap((parent) => Object.keys(placementShape).map((key) => parent + key))
      .concat('resources', 'services.NAME.podPatch'),
    guide: 'kubernetes/placement.md',
    example: `nodeSelector: { pool: shop }
resources: { limits: { cpu: '2' } }
database:
  topology: single
  nodeSelector: { pool: storage }
  tolerations: [{ key: storage, operator: Exists }]`,
  },
  {
    title: 'Environment variables',
    keys: ['services.NAME.env', 'services.NAME.envFrom'],
    guide: 'getting-started/running-your-application.md#environment-variables-and-secrets',
    example: `services:
  web:
    run: node web.js
    env:
      LOG_LEVEL: { value: info }
      COOKIE_KEY: { generate: 32 }
      API_KEY: { secret: shop, key: api-key }`,
  },
  {
    title: 'Health checks',
    keys: ['services.NAME.health'],
    guide: 'getting-started/running-your-application.md#health-checks',
    example: `services:
  web:
    run: node web.js
    health: { ready: /ready, live: /live, start: 2m, headers: { Host: shop.example } }`,
  },
  {
    title: 'Canary releases',
    keys: ['services.NAME.rollout'],
    guide: 'guides/canary-releases.md',
    example: `services:
  web:
    run: node web.js
    rollout: { steps: [10, 50], hold: 2m }`,
  },
  {
    title: 'Sticky sessions',
    keys: ['services.NAME.stateful'],
    guide: 'guides/sticky-sessions.md',
    example: `services:
  web:
    run: node web.js
    stateful:
      key: { cookie: sid, assign: true }
      idle: 30m
      handoff: true`,
  },
  {
    title: 'Scaling',
    keys: ['services.NAME.instances'],
    guide: 'guides/scaling.md',
    example: `services:
  web:
    run: node web.js
    instances: { min: 2, max: 20, cpu: 70% }`,
  },
  {
    title: 'Routes',
    keys: ['routes'],
    guide: 'guides/sticky-sessions.md',
    example: `services:
  web: { run: node web.js }
  api: { run: node api.js }
routes:
  /api: api
  /: web`,
  },
  {
    title: 'Router',
    keys: ['router'],
    guide: 'guides/https-and-proxies.md',
    example: `router:
  host: 0.0.0.0
  service: LoadBalancer
  tls: { secret: shop-tls }
  trustedProxies: [10.0.0.0/8]`,
  },
  {
    title: 'Database',
    keys: ['database'],
    guide: 'guides/database.md',
    example: `database:
  topology: replication
  instances: 3
  memory: 1Gi
  storage: 50Gi`,
  },
  {
    title: 'External database',
    keys: ['database.url', 'database.replicas'],
    guide: 'guides/backfills.md#waiting-for-replicas',
    example: `database:
  topology: external
  url: { secret: shop-database, key: url }
  replicas: { secret: shop-database, key: replicas }`,
  },
  {
    title: 'Migrations',
    keys: ['migrations'],
    guide: 'guides/migrations.md',
    example: `database: { topology: single }
migrations:
  path: ./migrations
  image: registry.example/shop/migrations:1.4.0`,
  },
  {
    title: 'Ledger',
    keys: ['ledger'],
    guide: 'guides/ledger.md',
    example: `database: { topology: single }
ledger: { store: database }`,
  },
  {
    title: 'Backup',
    keys: ['backup'],
    guide: 'operations/backups.md',
    example: `database: { topology: single }
backup: { to: s3://backups/shop, region: eu-central-1, secret: s3, keep: 14d }`,
  },
  {
    title: 'Notifications',
    keys: ['notify'],
    guide: 'operations/alerts.md',
    example: `notify:
  webhook: { secret: alerts, key: webhook }
  heartbeat: { secret: alerts, key: heartbeat }`,
  },
  {
    title: 'Maintenance',
    keys: ['maintenance'],
    guide: 'operations/maintenance.md',
    example: `maintenance:
  page: { value: <h1>We will be back at noon</h1> }
  retryAfter: 10m
  allow: [203.0.113.0/24]
  whenUnavailable: true`,
  },
  {
    title: 'Environments',
    keys: ['environments'],
    guide: 'guides/environments-and-secrets.md',
    example: `environments:
  production: { context: prod, namespace: shop, values: [production.yaml] }`,
  },
  {
    title: 'Smoke test',
    keys: ['smoke'],
    guide: 'kubernetes/installation.md#with-helm',
    example: `smoke:
  - path: /
  - method: POST
    path: /search
    headers: { content-type: application/json }
    body: '{ "text": "bread" }'
    status: 200`,
  },
];
