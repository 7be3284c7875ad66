/** What a service's image declares. Tables of common images stand in where it could not be looked up. Pure. */
import { keysOf } from '@holdfast/base';
import { baseImageOf, builtConfig, variableEntries, type ImageConfig } from './image-config.ts';
import type { ComposeFacts } from './inspect-compose.ts';
import type { ComposeService } from './project/compose-schema.ts';

export interface ImageFacts extends ImageConfig {
  /** The image, or the base of its build. */
  readonly name: string;
  /** Why it could not be looked up. */
  readonly problem: string | undefined;
  /** The most likely main port. */
  readonly port: number | undefined;
  readonly isFpm: boolean;
  /** Its variables, and the defaults that its entrypoint is known to have. */
  readonly variables: Readonly<Record<string, string>>;
}

/** The first match counts. The patterns see the last part of an image's name, and its tag. */
const PORTS: readonly (readonly [image: RegExp, port: number])[] = [
  [/^(wordpress|nextcloud|php|drupal|matomo|mediawiki|joomla):.*fpm/, 9000],
  [
    /^(wordpress|nextcloud|drupal|matomo|mediawiki|joomla|phpmyadmin|nginx|httpd|caddy):(?!cli)|^php:.*apache/,
    80,
  ],
  [/^(gitea|forgejo|redmine):/, 3000],
  [/^ghost:/, 2368],
  [/^(adminer|keycloak):/, 8080],
  [/^(redis|valkey|keydb):/, 6379],
  [/^memcached:/, 11_211],
  [/^postgres:/, 5432],
  [/^mongo:/, 27_017],
  [/^rabbitmq:/, 5672],
  [/^(mariadb|mysql|mysql-server|percona|percona-server|mariadb-galera):/, 3306],
];

const VOLUMES: readonly (readonly [image: RegExp, path: string])[] = [
  [/^(wordpress|nextcloud|matomo|joomla):/, '/var/www/html'],
  [/^(gitea|forgejo):.*rootless/, '/var/lib/gitea'],
  [/^(gitea|forgejo|redis|valkey):/, '/data'],
  [/^ghost:/, '/var/lib/ghost/content'],
  [/^redmine:/, '/usr/src/redmine/files'],
  [/^(mariadb|mysql):/, '/var/lib/mysql'],
  [/^mongo:/, '/data/db'],
  [/^rabbitmq:/, '/var/lib/rabbitmq'],
];

/** These are in scripts, so no look-up finds them. */
const DEFAULTS: readonly (readonly [image: RegExp, variables: Readonly<Record<string, string>>])[] = [
  [
    /^wordpress:/,
    {
      WORDPRESS_DB_HOST: 'mysql',
      WORDPRESS_DB_USER: 'root',
      WORDPRESS_DB_PASSWORD: '',
      WORDPRESS_DB_NAME: 'wordpress',
    },
  ],
  [
    /^joomla:/,
    { JOOMLA_DB_HOST: 'mysql', JOOMLA_DB_USER: 'root', JOOMLA_DB_PASSWORD: '', JOOMLA_DB_NAME: 'joomla' },
  ],
  [/^yourls:/, { YOURLS_DB_HOST: 'mysql', YOURLS_DB_USER: 'root', YOURLS_DB_NAME: 'yourls' }],
  [/^redmine:/, { REDMINE_DB_USERNAME: 'root', REDMINE_DB_DATABASE: 'redmine' }],
  [/^phpmyadmin:/, { PMA_HOST: 'db' }],
  [/^adminer:/, { ADMINER_DEFAULT_SERVER: 'db' }],
];

const DATA_STORE_PORTS: ReadonlySet<number> = new Set([1433, 2181, 3306, 5432, 6379, 11_211, 26_379, 27_017]);

/** The usual ports of protocols other than HTTP, debuggers included. */
const TCP_PORTS: ReadonlySet<number> = DATA_STORE_PORTS.union(
  new Set([
    21, 22, 25, 53, 110, 143, 162, 389, 465, 514, 587, 636, 993, 995, 1025, 1883, 1935, 2222, 2345, 4222,
    5005, 5671, 5672, 8883, 9092, 9229, 25_565, 50_051,
  ]),
);

export function isDataStorePort(port: number): boolean {
  return DATA_STORE_PORTS.has(port);
}

function shortName(image: string): string {
  return `${image.split('/').at(-1) ?? ''}:`.replace('@', ':');
}

function known<Value>(table: readonly (readonly [RegExp, Value])[], image: string): Value | undefined {
  return table.find(([pattern]) => pattern.test(shortName(image)))?.[1];
}

/** The same images also run clients, and an image with a web server beside its database is an application. */
export function isDatabaseServer(service: ComposeService, image: ImageFacts, variables: object): boolean {
  const { entrypoint, command, volumes = [], ports = [] } = service;
  if (
    !/^$|^-|\b(mysqld|mariadbd)(_safe)?\b|docker-entrypoint\.sh/.test(
      [entrypoint, command].flat().join(' ').trim(),
    )
  )
    return false;
  if (known(PORTS, image.name) === 3306) return true;
  const listening = [...ports.map(({ target }) => Number(target)), image.port ?? 3306];
  const signs = [
    /mariadb|mysql|percona/.test(shortName(image.name)),
    image.port === 3306,
    [...volumes.map(({ target }) => target), ...keysOf(image.Volumes)].some((path) =>
      /^\/var\/lib\/mysql\/?$/.test(path),
    ),
    keysOf(variables).some((name) => /^(MYSQL|MARIADB)_(DATABASE|ROOT_PASSWORD)/.test(name)),
  ];
  const isClient =
    /backup|dump|export|proxy/.test(shortName(image.name)) ||
    keysOf(variables).some((name) => /^(MYSQL|MARIADB|DB)_HOST$/.test(name));
  return signs.filter(Boolean).length >= 2 && !isClient && listening.every((port) => port === 3306);
}

/** A tool for developers becomes the entry point only if nothing else can. */
export function isTool({ name }: ImageFacts): boolean {
  return /phpmyadmin|adminer|mailhog|mailpit|maildev|minio|meilisearch|elasticsearch|traefik/.test(name);
}

/** These programs have no MariaDB client, so a `depends_on` that names the database only orders their start. */
export function hasNoDatabaseClient({ name }: ImageFacts): boolean {
  return /^(redis|valkey|keydb|memcached|postgres|mongo|rabbitmq|nginx|httpd|caddy|varnish|traefik|mailhog|mailpit|maildev|minio|meilisearch|elasticsearch):/.test(
    shortName(name),
  );
}

export function isFlyway({ name }: Pick<ImageFacts, 'name'>): boolean {
  return shortName(name).startsWith('flyway:');
}

export function isKeycloak({ name }: ImageFacts): boolean {
  return shortName(name).startsWith('keycloak:');
}

/** These images have no application of their own. */
export function isRuntime({ name }: ImageFacts): boolean {
  return /^(php|node|bun|python|ruby|golang|openjdk|eclipse-temurin|maven|gradle|tomcat|nginx|httpd|caddy):/.test(
    shortName(name),
  );
}

/** PHP-FPM's port is also a common one for HTTP, so the image decides. */
export function speaksHttp(port: number, image: ImageFacts): boolean {
  return !TCP_PORTS.has(port) && !(port === 9000 && image.isFpm);
}

export function imageFacts(service: ComposeService, { dockerfiles, images }: ComposeFacts): ImageFacts {
  const name = baseImageOf(service, dockerfiles);
  const found = images.get(name) ?? 'it was not looked up';
  const config = builtConfig(
    typeof found === 'string' ? assumed(name) : { User: '', Entrypoint: [], ...found },
    service,
    dockerfiles,
  );
  const ports = keysOf(config.ExposedPorts)
    .filter((port) => /^\d+(\/tcp)?$/.test(port))
    .map((port) => Number.parseInt(port, 10));
  const likely = service.build === undefined ? [known(PORTS, name), 80, 8080, 3306] : [];
  return {
    ...config,
    name,
    problem: typeof found === 'string' ? found : undefined,
    port: [...likely, ...ports.filter((port) => !TCP_PORTS.has(port) && port % 1000 !== 443), ...ports].find(
      (port) => ports.includes(port ?? 0),
    ),
    isFpm: /fpm/.test([shortName(name), config.Cmd].join()),
    variables: {
      ...(name.includes('bitnami') ? {} : known(DEFAULTS, name)),
      ...Object.fromEntries(variableEntries(config.Env)),
    },
  };
}

/** Docker's official images, which have no owner in their name, start as root with few exceptions. */
function assumed(image: string): ImageConfig {
  const name = shortName(image);
  const isOfficial =
    /^(docker\.io\/)?(library\/)?[^/]+$/.test(image) && !/^(memcached|adminer):|^wordpress:cli/.test(name);
  const isRoot = isOfficial || /^(gitea|forgejo|valkey):(?!.*rootless)/.test(name);
  const set = (key: string | undefined): Record<string, object> => (key === undefined ? {} : { [key]: {} });
  return {
    User: isRoot ? 'root' : undefined,
    WorkingDir: isFlyway({ name }) ? '/flyway' : undefined,
    ExposedPorts: set(known(PORTS, image)?.toString().concat('/tcp')),
    Volumes: image.includes('bitnami') ? {} : set(known(VOLUMES, image)),
    Entrypoint: isOfficial && name.startsWith('redis:') ? ['docker-entrypoint.sh'] : undefined,
  };
}

/** Returns `UID:GID` for the user names that have the same numbers in most images. */
export function numericUser(user: string, { name }: ImageFacts): string {
  const web = /alpine|wordpress:cli/.test(name) ? 82 : 33;
  const ids = new Map([
    ['www-data', web],
    ['node', 1000],
    ['nobody', 65_534],
    ['nogroup', 65_534],
    ['nonroot', 65_532],
  ]);
  return (ids.has(user) ? [user, user] : user.split(':')).map((part) => ids.get(part) ?? part).join(':');
}
