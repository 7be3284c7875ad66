/** The programs that are known to share their sessions between instances, and work best when a user stays on one. Pure. */
import { entriesOf, valueAt } from '@holdfast/base';
import { isKeycloak } from './known-images.ts';
import type { KeptService, Keys } from './translation.ts';

/** Keycloak's instances find each other in the database, and connect on these. NetworkPolicies allow only declared ports. */
const KEYCLOAK_PORTS = { cluster: 7800, 'cluster-watch': 57_800 };

/** @param portKeys the service's keys for its ports */
export function sharedSessionKeys(
  { image, source, variables, isHttp, ports }: KeptService,
  portKeys: Keys,
): Keys {
  const words = [source.entrypoint, source.command ?? image.Cmd].flat().join(' ');
  // In development mode each instance has a cache of its own.
  const isAlone = /start-dev|--cache[= ]local/.test(words) || variables['KC_CACHE'] === 'local';
  if (!isKeycloak(image) || ports.length === 0 || isAlone) return {};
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
