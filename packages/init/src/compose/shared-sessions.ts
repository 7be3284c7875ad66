/** The programs that are known to share their sessions between instances, and work best when a user stays on one. Pure. */
import { entriesOf, valueAt } from '@holdfast/base';
import { isKeycloak } from './known-images.ts';
import type { KeptService, Keys } from './translation.ts';

/** Keycloak's instances find each other in the database, and connect on these. NetworkPolicies allow only declared ports. */
const KEYCLOAK_PORTS = { cluster: 7800, 'cluster-watch': 57_800 };

/** @param portKeys the service's keys for its ports */
export function sharedSessionKeys(service: KeptService, portKeys: Keys): Keys {
  const { image, isHttp, ports } = service;
  if (!isKeycloak(image) || ports.length === 0 || hasLocalCache(service)) return {};
  const missing = Object.entries(KEYCLOAK_PORTS).filter(([, port]) =>
    ports.every((own) => own.port !== port),
  );
  return {
    ports: Object.fromEntries([
      ...entriesOf(valueAt(portKeys, 'ports')),
      ...missing.map(([name, port]) => [name, { port }] as const),
    ]),
    ...(isHttp &&
      portKeys['protocol'] === undefined && {
        stateful: { key: { cookie: 'route', assign: true }, affinity: 'preferred' },
      }),
  };
}

/** Returns why a second instance of such a program would not know the sessions of the first. */
export function whySessionsAreNotShared(service: KeptService): string | undefined {
  const { image } = service;
  if (!isKeycloak(image)) return undefined;
  if (hasLocalCache(service)) return 'Keycloak has a local cache, as in development mode';
  // A tag without a minor version follows the newest one.
  const [, major, minor = Infinity] = /keycloak:(\d+)(?:\.(\d+))?/.exec(image.name) ?? [];
  const isOld = image.name.includes('jboss/') || Number(major) < 26 || (major === '26' && Number(minor) < 1);
  return isOld
    ? 'Keycloak before 26.1 finds its instances by multicast by default, which pods usually lack'
    : undefined;
}

function hasLocalCache({ image, source, variables }: KeptService): boolean {
  const words = [source.entrypoint, source.command ?? image.Cmd].flat().join(' ');
  return /start-dev|--cache[= ]local/.test(words) || variables['KC_CACHE'] === 'local';
}
