/**
 * The objects of an application's ledger: a leader that sequences entries, a standby, and their supporting objects.
 * Pure.
 */
import type { PodSpec } from 'kubernetes-types/core/v1.js';
import type { Serving } from '@holdfast/engine/platform';
import type { App } from '@holdfast/spec';
import {
  disruptionBudget,
  manifest,
  serviceAccountObjects,
  type ManifestMeta,
  type DesiredObject,
} from './manifest.ts';
import { ANNOTATIONS, labelsOf, namesOf, PORTS, selectorOf } from './names.ts';
import { podMetadata, podSpec } from './pod.ts';
import {
  httpProbe,
  podFieldVariable,
  OWN_SECURITY,
  ownResources,
  spread,
  type Images,
} from './container-settings.ts';
import { databaseUrl, wildcardAddress } from './service-environment.ts';
import { ownLiveness } from './own-probes.ts';

export interface LedgerInput {
  readonly app: App;
  readonly serving?: Serving;
  readonly images: Images;
  readonly namespace: string;
  readonly owner: ManifestMeta['owner'];
  readonly ipv6?: boolean;
  readonly deleteData?: boolean;
  readonly lacksZones?: boolean;
  /** A digest of the database URL. The processes only read the URL at startup, so a change must replace them. */
  readonly revision: string;
}

const PROCESSES = 2;
const GRACE_SECONDS = 10;
const MEBIBYTE = 1024 ** 2;
const SECRETS = '/var/run/holdfast-ledger';

/** Returns no objects for an application without a ledger. */
export function ledgerObjects({
  serving,
  app,
  images,
  namespace,
  owner,
  ipv6,
  deleteData,
  lacksZones,
  revision,
}: LedgerInput): DesiredObject[] {
  if (app.ledger === undefined) return [];
  const name = namesOf(app.name).ledger;
  const selector = selectorOf(app.name, 'ledger');
  const about: ManifestMeta = {
    namespace,
    labels: labelsOf(app.name, 'ledger'),
    ...(owner === undefined ? {} : { owner }),
  };
  const objects = [
    // The processes write each log's last checkpoint here. It lives as long as the data and the signing key.
    manifest('v1 ConfigMap', name, deleteData === true ? about : { namespace, labels: about.labels }, {}),
    ...serviceAccountObjects(name, about, [
      { apiGroups: [''], resources: ['configmaps'], resourceNames: [name], verbs: ['list', 'patch'] },
    ]),
    manifest('apps/v1 Deployment', name, about, {
      spec: {
        replicas: serving?.idle === undefined ? PROCESSES : 0,
        revisionHistoryLimit: 3,
        selector: { matchLabels: selector },
        strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } },
        template: {
          metadata: podMetadata(app.placement, {
            labels: about.labels,
            annotations: { [ANNOTATIONS.template]: revision },
          }),
          spec: pod(app, images, wildcardAddress(ipv6), lacksZones),
        },
      },
    }),
    manifest('v1 Service', name, about, {
      spec: { selector, ports: [{ name: 'http', port: 80, protocol: 'TCP', targetPort: 'http' }] },
    }),
    disruptionBudget(name, about, selector),
  ];
  return objects.map((object) => ({ phase: 'database', part: 'ledger', manifest: object }));
}

function pod(app: App, images: Images, host: string, lacksZones: boolean | undefined): PodSpec {
  const name = namesOf(app.name).ledger;
  return podSpec(app, {
    serviceAccountName: name,
    terminationGracePeriodSeconds: GRACE_SECONDS,
    topologySpreadConstraints: spread(selectorOf(app.name, 'ledger'), lacksZones),
    containers: [
      {
        name: 'ledger',
        image: images.holdfast,
        imagePullPolicy: images.pullPolicy,
        args: ['ledger', 'serve'],
        env: [
          databaseUrl(app),
          { name: 'PORT', value: String(PORTS.ledger) },
          { name: 'HOST', value: host },
          podFieldVariable('INSTANCE', 'metadata.name'),
          podFieldVariable('POD_IP', 'status.podIP'),
          { name: 'HOLDFAST_LEDGER_APP', value: app.name },
          { name: 'HOLDFAST_LEDGER_TOKEN_FILE', value: `${SECRETS}/token` },
          { name: 'HOLDFAST_LEDGER_KEY_FILE', value: `${SECRETS}/key` },
          { name: 'HOLDFAST_LEDGER_CONFIG_MAP', value: name },
        ],
        ports: [{ name: 'http', containerPort: PORTS.ledger, protocol: 'TCP' }],
        resources: ownResources(50, 64 * MEBIBYTE, 512 * MEBIBYTE),
        readinessProbe: {
          ...httpProbe('/state', 'http'),
          periodSeconds: 2,
          timeoutSeconds: 2,
          failureThreshold: 2,
        },
        livenessProbe: ownLiveness('http'),
        volumeMounts: [
          { name: 'secrets', mountPath: SECRETS, readOnly: true },
          { name: 'scratch', mountPath: '/tmp' },
        ],
        securityContext: OWN_SECURITY,
      },
    ],
    volumes: [
      { name: 'secrets', secret: { secretName: name, defaultMode: 0o444 } },
      { name: 'scratch', emptyDir: {} },
    ],
  });
}
