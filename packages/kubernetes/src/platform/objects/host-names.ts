/**
 * Makes the names that an image has in its code, such as `db` or `redis`, lead where they did under Compose. They are entries of each
 * pod's hosts file and not Services, so two Apps in one namespace may use the same names. Pure.
 */
import type { Container, HostAlias, VolumeMount } from 'kubernetes-types/core/v1.js';
import { hasSqlProxy, portsOf, type App, type Service } from '@holdfast/spec';
import { OWN_SECURITY, ownResources, podFieldVariable } from './container-settings.ts';
import { manifest, type DesiredObject, type ManifestMeta } from './manifest.ts';
import { labelsOf, namesOf, selectorOf } from './names.ts';
import type { PodAddition, SidecarImage } from './sidecar.ts';
import { PROXY_HOST } from './sql-proxy-settings.ts';

export interface PodHosts extends PodAddition {
  readonly hostAliases: HostAlias[];
  /** For the service's container. */
  readonly volumeMounts: VolumeMount[];
}

const VOLUME = 'host-names';
/** As in Docker, a service's own names lead to the instance itself, which may listen on one. */
const OWN_ADDRESS = 'self';
/** `hostAliases` takes only such names. Compose also allows underscores and capitals. */
const DNS_NAME = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/;
const MEBIBYTE = 1024 ** 2;

/** Each argument is a target followed by its names. A Service keeps its address for as long as the App has it. */
const WRITE_HOSTS = `cp /etc/hosts /hosts/hosts
for entry; do
  target=\${entry%% *}
  case $target in
    ${OWN_ADDRESS}) address=$POD_IP ;;
    ${PROXY_HOST}) address=$target ;;
    *) until address=$(getent hosts "$target"); do echo "waits for the name $target"; sleep 1; done ;;
  esac
  echo "\${address%% *} \${entry#* }" >> /hosts/hosts
done`;

/** Returns the names that a service's pods know, by what they lead to. */
export function hostEntries(
  app: App,
  service: Service,
): { readonly target: string; readonly names: readonly string[] }[] {
  const { database } = app;
  const ofDatabase =
    database?.topology === 'external' || !hasSqlProxy(app, service) ? [] : (database?.hostNames ?? []);
  return [
    { target: PROXY_HOST, names: ofDatabase },
    ...app.services.map(({ name, hostNames = [] }) => ({
      target: name === service.name ? OWN_ADDRESS : namesOf(app.name).stable(name),
      names: hostNames,
    })),
  ].filter(({ names }) => names.length > 0);
}

/** @param isInstance a command does not listen, so for it the service's own names lead to the instances */
export function podHosts(
  app: App,
  service: Service,
  image: SidecarImage | undefined,
  isInstance: boolean,
): PodHosts {
  const entries = hostEntries(app, service).map(({ target, names }) => ({
    target: target === OWN_ADDRESS && !isInstance ? namesOf(app.name).stable(service.name) : target,
    names,
  }));
  const aliased = entries.filter(
    ({ target, names }) => target === PROXY_HOST && names.every((name) => DNS_NAME.test(name)),
  );
  const written = entries.filter((entry) => !aliased.includes(entry));
  const hostAliases = aliased.map(({ target, names }) => ({ ip: target, hostnames: [...names] }));
  if (image === undefined) return { hostAliases: [], initContainers: [], volumes: [], volumeMounts: [] };
  if (written.length === 0) return { hostAliases, initContainers: [], volumes: [], volumeMounts: [] };
  const container: Container = {
    name: VOLUME,
    image: image.holdfast,
    imagePullPolicy: image.pullPolicy,
    command: [
      'sh',
      '-ec',
      WRITE_HOSTS.replaceAll('$', '$$$$'),
      'sh',
      ...written.map(({ target, names }) => [target, ...names].join(' ')),
    ],
    env: [podFieldVariable('POD_IP', 'status.podIP')],
    volumeMounts: [{ name: VOLUME, mountPath: '/hosts' }],
    resources: ownResources(10, 16 * MEBIBYTE, 64 * MEBIBYTE),
    securityContext: OWN_SECURITY,
    terminationMessagePolicy: 'FallbackToLogsOnError',
  };
  return {
    hostAliases,
    initContainers: [container],
    // The volume is in memory, because node autoscalers do not evict a pod with a volume on the node's disk.
    volumes: [{ name: VOLUME, emptyDir: { medium: 'Memory', sizeLimit: '1Mi' } }],
    volumeMounts: [{ name: VOLUME, mountPath: '/etc/hosts', subPath: 'hosts', readOnly: true }],
  };
}

/** These Services have an address even if the service's own is headless. They come with the database, because a migration's pod looks them up too. */
export function stableServices(
  app: App,
  { namespace, owner }: Required<Pick<ManifestMeta, 'namespace' | 'owner'>>,
): DesiredObject[] {
  return app.services
    .filter(({ hostNames }) => hostNames !== undefined)
    .map((service) => {
      const ports = portsOf(service).map(({ name, port }) => ({
        name,
        port,
        protocol: 'TCP',
        targetPort: name,
      }));
      const about = { namespace, owner, labels: labelsOf(app.name, 'network') };
      const spec = { selector: selectorOf(app.name, service.name, service.name), ports };
      return {
        phase: 'database',
        part: service.name,
        manifest: manifest('v1 Service', namesOf(app.name).stable(service.name), about, { spec }),
      };
    });
}
