/** The objects of an application's ledger: two processes, of which one numbers entries, and what both need. Pure. */
import type { App } from '../../../app/model.ts';
import { manifest, type About, type Manifest, type WantedObject } from './manifest.ts';
import { ANNOTATIONS, labelsOf, namesOf, PORTS, selectorOf } from './names.ts';
import {
  httpProbe,
  OWN_SECURITY,
  ownResources,
  POD_SECURITY,
  pullSecrets,
  spread,
  tolerations,
  type Images,
} from './pod-parts.ts';
import { databaseUrl, everyAddress, MIGRATOR_KEY } from './service-environment.ts';

export interface LedgerInput {
  readonly app: App;
  readonly images: Images;
  readonly namespace: string;
  readonly owner: About['owner'];
  readonly ipv6?: boolean;
  readonly deleteData?: boolean;
  readonly lacksZones?: boolean;
  /** Of the database's URL, which the processes read at their start: another one replaces them. */
  readonly revision: string;
}

const PROCESSES = 2;
const GRACE = 10;
const MEBIBYTE = 1024 ** 2;
const SECRETS = '/var/run/holdfast-ledger';

/** None for an application without a ledger. */
export function ledgerObjects({
  app,
  images,
  namespace,
  owner,
  ipv6,
  deleteData,
  lacksZones,
  revision,
}: LedgerInput): WantedObject[] {
  if (app.ledger === undefined) return [];
  const name = namesOf(app.name).ledger;
  const selector = selectorOf(app.name, 'ledger');
  const about: About = {
    namespace,
    labels: labelsOf(app.name, 'ledger'),
    ...(owner === undefined ? {} : { owner }),
  };
  const objects = [
    // The processes write the last checkpoint of each log here. It stays as long as the data and the key do.
    manifest('v1 ConfigMap', name, deleteData === true ? about : { namespace, labels: about.labels }, {}),
    ...rights(name, about),
    manifest('apps/v1 Deployment', name, about, {
      spec: {
        replicas: PROCESSES,
        revisionHistoryLimit: 3,
        selector: { matchLabels: selector },
        strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } },
        template: {
          metadata: { labels: about.labels, annotations: { [ANNOTATIONS.template]: revision } },
          spec: pod(app, images, everyAddress(ipv6), lacksZones),
        },
      },
    }),
    manifest('v1 Service', name, about, {
      spec: { selector, ports: [{ name: 'http', port: 80, protocol: 'TCP', targetPort: 'http' }] },
    }),
    manifest('policy/v1 PodDisruptionBudget', name, about, {
      spec: {
        maxUnavailable: 1,
        selector: { matchLabels: selector },
        unhealthyPodEvictionPolicy: 'AlwaysAllow',
      },
    }),
  ];
  return objects.map((object) => ({ phase: 'database', part: 'ledger', manifest: object }));
}

/** It may read and change its one ConfigMap. */
function rights(name: string, about: About): Manifest[] {
  return [
    manifest('v1 ServiceAccount', name, about, { automountServiceAccountToken: false }),
    manifest('rbac.authorization.k8s.io/v1 Role', name, about, {
      rules: [
        { apiGroups: [''], resources: ['configmaps'], resourceNames: [name], verbs: ['list', 'patch'] },
      ],
    }),
    manifest('rbac.authorization.k8s.io/v1 RoleBinding', name, about, {
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name },
      subjects: [{ kind: 'ServiceAccount', name, namespace: about.namespace }],
    }),
  ];
}

function pod(app: App, images: Images, host: string, lacksZones: boolean | undefined): object {
  const name = namesOf(app.name).ledger;
  const field = (variable: string, fieldPath: string): object => ({
    name: variable,
    valueFrom: { fieldRef: { fieldPath } },
  });
  return {
    serviceAccountName: name,
    automountServiceAccountToken: true,
    enableServiceLinks: false,
    ...pullSecrets(app),
    terminationGracePeriodSeconds: GRACE,
    tolerations: tolerations(),
    topologySpreadConstraints: spread(selectorOf(app.name, 'ledger'), lacksZones),
    securityContext: POD_SECURITY,
    containers: [
      {
        name: 'ledger',
        image: images.holdfast,
        imagePullPolicy: images.pullPolicy,
        args: ['ledger', 'serve'],
        env: [
          databaseUrl(app, MIGRATOR_KEY),
          { name: 'PORT', value: String(PORTS.ledger) },
          { name: 'HOST', value: host },
          field('INSTANCE', 'metadata.name'),
          field('POD_IP', 'status.podIP'),
          { name: 'HOLDFAST_LEDGER_APP', value: app.name },
          { name: 'HOLDFAST_LEDGER_TOKEN_FILE', value: `${SECRETS}/token` },
          { name: 'HOLDFAST_LEDGER_KEY_FILE', value: `${SECRETS}/key` },
          { name: 'HOLDFAST_LEDGER_CONFIG_MAP', value: name },
        ],
        ports: [{ name: 'http', containerPort: PORTS.ledger, protocol: 'TCP' }],
        resources: ownResources(50, 96 * MEBIBYTE, 512 * MEBIBYTE),
        readinessProbe: {
          ...httpProbe('/state', 'http'),
          periodSeconds: 2,
          timeoutSeconds: 2,
          failureThreshold: 2,
        },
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
  };
}
