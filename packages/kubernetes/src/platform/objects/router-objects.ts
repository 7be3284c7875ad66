/** The objects of an application's routers. Each pod runs HAProxy and the process that configures it. Pure. */
import type { PodSpec, ServicePort } from 'kubernetes-types/core/v1.js';
import { defined } from '@holdfast/base';
import type { PublishedStructure } from '../routers/published-structure.ts';
import { tlsSecrets, type App } from '@holdfast/spec';
import {
  disruptionBudget,
  manifest,
  serviceAccountObjects,
  type ManifestMeta,
  type Manifest,
  type DesiredObject,
} from './manifest.ts';
import { labelsOf, namesOf, PORTS, selectorOf } from './names.ts';
import { podMetadata, podSpec } from './pod.ts';
import { HTTP_PORT, ingressObjects, ingressPort } from './router-ingress.ts';
import {
  seconds,
  httpProbe,
  podFieldVariable,
  OWN_SECURITY,
  ownResources,
  resources,
  spread,
  type Images,
  LOCAL_VOLUMES,
} from './container-settings.ts';
import { ownLiveness } from './own-probes.ts';

export interface RouterObjectsInput {
  readonly app: App;
  readonly images: Images;
  readonly namespace: string;
  readonly owner: ManifestMeta['owner'];
  readonly structure: PublishedStructure;
  /** Whether some node has no zone label. */
  readonly lacksZones?: boolean;
}

/** How long a terminating router may take to finish requests in flight, in seconds. */
const GRACE_SECONDS = 60;
const MEBIBYTE = 1024 ** 2;

export function routerObjects(input: RouterObjectsInput): DesiredObject[] {
  const { app, namespace, owner } = input;
  const about: ManifestMeta = {
    namespace,
    labels: labelsOf(app.name, 'router'),
    ...(owner === undefined ? {} : { owner }),
  };
  const objects = [
    structureMap(input, about),
    ...rbacObjects(app, about),
    deployment(input, about),
    ...services(app, about),
    disruptionBudget(namesOf(app.name).router, about, selectorOf(app.name, 'router')),
    ...ingressObjects(app, about),
  ];
  return objects.map((object) => ({ phase: 'routes', part: 'router', manifest: object }));
}

function structureMap({ app, structure }: RouterObjectsInput, about: ManifestMeta): Manifest {
  return manifest('v1 ConfigMap', namesOf(app.name).routing, about, {
    data: { structure: JSON.stringify(structure) },
  });
}

/**
 * A router may only read its published configuration, its certificates and the EndpointSlices. It cannot write anything.
 */
function rbacObjects(app: App, about: ManifestMeta): Manifest[] {
  const names = namesOf(app.name);
  const tables = app.services.filter((s) => s.stateful !== undefined).map((s) => names.owners(s.name));
  const verbs = ['list', 'watch'];
  const secrets = tlsSecrets(app.router.tls);
  const certificate =
    secrets.length === 0 ? [] : [{ apiGroups: [''], resources: ['secrets'], resourceNames: secrets, verbs }];
  return serviceAccountObjects(names.router, about, [
    { apiGroups: [''], resources: ['configmaps'], resourceNames: [names.routing, ...tables], verbs },
    ...certificate,
    { apiGroups: ['discovery.k8s.io'], resources: ['endpointslices'], verbs },
  ]);
}

function deployment(input: RouterObjectsInput, about: ManifestMeta): Manifest {
  const { app } = input;
  const selector = selectorOf(app.name, 'router');
  const minReadySeconds = app.router.minReady ? seconds(app.router.minReady) : undefined;
  return manifest('apps/v1 Deployment', namesOf(app.name).router, about, {
    spec: {
      replicas: app.router.instances,
      revisionHistoryLimit: 3,
      progressDeadlineSeconds: 60 + (minReadySeconds ?? 0),
      ...defined({ minReadySeconds }),
      selector: { matchLabels: selector },
      strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } },
      template: {
        metadata: podMetadata(app.placement, {
          labels: labelsOf(app.name, 'router'),
          annotations: { [LOCAL_VOLUMES]: 'run,scratch' },
        }),
        spec: routerPod(input),
      },
    },
  });
}

function routerPod({ app, images, lacksZones }: RouterObjectsInput): PodSpec {
  const names = namesOf(app.name);
  const { grace } = app.router;
  return podSpec(app, {
    serviceAccountName: names.router,
    terminationGracePeriodSeconds: GRACE_SECONDS + seconds(grace ?? 0),
    topologySpreadConstraints: spread(selectorOf(app.name, 'router'), lacksZones),
    containers: [
      {
        name: 'router',
        image: images.holdfast,
        imagePullPolicy: images.pullPolicy,
        args: ['router'],
        env: [
          { name: 'HOLDFAST_APP', value: app.name },
          { name: 'HOLDFAST_TOKEN_FILE', value: '/var/run/holdfast-internal/token' },
          podFieldVariable('POD_NAME', 'metadata.name'),
          podFieldVariable('POD_NAMESPACE', 'metadata.namespace'),
          podFieldVariable('POD_IP', 'status.podIP'),
          podFieldVariable('POD_IPS', 'status.podIPs'),
          ...(grace === undefined ? [] : [{ name: 'HOLDFAST_ROUTER_GRACE', value: `${grace}ms` }]),
        ],
        ports: [
          { name: 'http', containerPort: PORTS.service, protocol: 'TCP' },
          ...(app.router.tls?.secret === undefined
            ? []
            : [{ name: 'https', containerPort: PORTS.tls, protocol: 'TCP' }]),
          ...(ingressPort(app) === PORTS.ingress
            ? [{ name: 'ingress', containerPort: PORTS.ingress, protocol: 'TCP' }]
            : []),
          { name: 'state', containerPort: PORTS.state, protocol: 'TCP' },
          { name: 'pins', containerPort: PORTS.pins, protocol: 'TCP' },
        ],
        resources:
          app.router.resources === undefined
            ? ownResources(100, 64 * MEBIBYTE, 512 * MEBIBYTE)
            : resources(app.router.resources, { cpu: 100, memory: 64 * MEBIBYTE }),
        startupProbe: {
          ...httpProbe('/ready', 'state'),
          periodSeconds: 1,
          timeoutSeconds: 2,
          failureThreshold: 120,
        },
        readinessProbe: {
          ...httpProbe('/ready', 'state'),
          periodSeconds: 1,
          timeoutSeconds: 2,
          failureThreshold: 2,
        },
        livenessProbe: ownLiveness('state'),
        volumeMounts: [
          { name: 'internal', mountPath: '/var/run/holdfast-internal', readOnly: true },
          { name: 'run', mountPath: '/var/run/holdfast' },
          { name: 'scratch', mountPath: '/tmp' },
        ],
        securityContext: OWN_SECURITY,
      },
    ],
    volumes: [
      { name: 'internal', secret: { secretName: names.internal } },
      { name: 'run', emptyDir: {} },
      { name: 'scratch', emptyDir: {} },
    ],
  });
}

/** Returns the Services for users and for an ingress, and a headless Service through which routers and instances find the routers. */
function services(app: App, about: ManifestMeta): Manifest[] {
  const names = namesOf(app.name);
  const selector = selectorOf(app.name, 'router');
  const port = (name: string, number: number, target = name): ServicePort => ({
    name,
    port: number,
    protocol: 'TCP',
    targetPort: target,
  });
  const { service, nodePort, tls, annotations, externalTrafficPolicy, ipFamilyPolicy } = app.router;
  const open = (entry: ServicePort, node: number | undefined): ServicePort =>
    node === undefined ? entry : { ...entry, nodePort: node };
  return [
    manifest(
      'v1 Service',
      names.router,
      { ...about, ...defined({ annotations }) },
      {
        spec: {
          type: service,
          ...defined({ externalTrafficPolicy, ipFamilyPolicy }),
          selector,
          ports: [
            open(port('http', HTTP_PORT), nodePort),
            ...(tls?.secret === undefined ? [] : [open(port('https', 443), tls.nodePort)]),
          ],
        },
      },
    ),
    ...(ingressPort(app) === PORTS.ingress
      ? [
          manifest(
            'v1 Service',
            names.routerIngress,
            { ...about, ...defined({ annotations }) },
            {
              spec: { ...defined({ ipFamilyPolicy }), selector, ports: [port('http', HTTP_PORT, 'ingress')] },
            },
          ),
        ]
      : []),
    manifest('v1 Service', names.routers, about, {
      spec: {
        clusterIP: 'None',
        publishNotReadyAddresses: true,
        selector,
        ports: [port('state', PORTS.state), port('pins', PORTS.pins)],
      },
    }),
  ];
}
