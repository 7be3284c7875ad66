/** What the parts of the translation share. */
import type { ComposeSecrets } from './compose-secrets.ts';
import type { Proxied } from './docker-proxies.ts';
import type { MountedFile } from './mounted-files.ts';
import type { ComposeService } from './project/compose-schema.ts';
import type { ComposeFacts } from './inspect-compose.ts';
import type { ImageFacts } from './known-images.ts';

/** A part of `holdfast.yaml`, before it is validated. */
export type Keys = Record<string, unknown>;

/** Records that something was left out or needs a check. `path` is the place in the Compose file. */
export type Note = (path: string, message: string) => void;

/** A Compose service that becomes a service, or the database. */
export interface KeptService {
  readonly composeName: string;
  /** The name in `holdfast.yaml`. */
  readonly name: string;
  readonly source: ComposeService;
  readonly image: ImageFacts;
  /** The host names under which the other containers reach it. */
  readonly hosts: readonly string[];
  /** Its variables, including those of its env files and its image. */
  readonly variables: Readonly<Record<string, string>>;
  /** The main port comes first, and has no name. A worker has none. */
  readonly ports: readonly KeptPort[];
  readonly isHttp: boolean;
  readonly files: readonly MountedFile[];
  /** The texts of the servers' configuration files that its Dockerfile copies. */
  readonly configs: readonly string[];
  readonly proxied: Proxied | undefined;
  /** Whether it is a MariaDB or MySQL server. One of them becomes the database. */
  readonly isServer: boolean;
  readonly isDatabase: boolean;
}

export interface KeptPort {
  readonly port: number;
  readonly name?: string;
  /** Whether Compose published it. */
  readonly isOpen: boolean;
  /** The port on the host, unless that was a random one. */
  readonly published?: number | undefined;
  /** Whether the host publishes it only to itself. */
  readonly isLocal?: boolean;
  readonly isTls?: boolean;
}

/** How users reach the services. */
export interface Entry {
  /** The service behind the route `/`. */
  readonly front: KeptService | undefined;
  /** The value of `publish` for each port that has one. */
  readonly published: ReadonlyMap<KeptPort, number>;
  /** `routes` and `router`. */
  readonly keys: Keys;
}

/** The databases on the server that became `database`, as the project names them. */
export interface Databases {
  readonly main: string | undefined;
  /** Those that Holdfast manages, beginning with the main one, and the name of each in `holdfast.yaml`. */
  readonly managed: ReadonlyMap<string, string>;
  /** Those that a file cannot have, because of their names or their number. */
  readonly refused: readonly string[];
  /** Those that each service is seen to use. */
  readonly usedBy: ReadonlyMap<KeptService, readonly string[]>;
  /** Those that the account of each service reaches, beginning with the one in its `DATABASE_NAME`. */
  readonly reachedBy: ReadonlyMap<KeptService, readonly string[]>;
}

/** The `migrations` of each database, by the project's name for it. */
export type Migrations = ReadonlyMap<string, Keys>;

export interface ServiceContext {
  readonly service: KeptService;
  readonly services: readonly KeptService[];
  readonly facts: ComposeFacts;
  readonly entry: Entry;
  /** The application's name. */
  readonly app: string;
  readonly database: KeptService | undefined;
  readonly databases: Databases;
  /** The service's entry of `databases.reachedBy`. It is empty without an account. */
  readonly reached: readonly string[];
  /** The host names of all containers, including those that are left out. */
  readonly allHosts: readonly string[];
  /** The containers whose addresses are rewritten in the service's variables. */
  readonly rewritten: readonly KeptService[];
  /** Collects the variables of Holdfast that the service uses. */
  readonly provided: Set<string>;
  readonly secrets: ComposeSecrets;
  /** Paths are relative to the service. */
  readonly note: Note;
  /** The service's `env`, to which commands add the variables that they use. */
  readonly env: Keys;
  /** Returns the name in `holdfast.yaml` of the volume with this source. */
  readonly volumeName: (source: string) => string;
}

/** Notes the keys of a map that are not in `translated`. Extension keys only hold anchors. */
export function noteOtherKeys(map: object, translated: readonly string[], path: string, note: Note): void {
  for (const key of Object.keys(map))
    if (!translated.includes(key) && !key.startsWith('x-'))
      note(path === '' ? key : `${path}.${key}`, HINTS.get(key) ?? 'left out');
}

const HINTS: ReadonlyMap<string, string> = new Map([
  ['networks', 'left out; all services share one network'],
  ['network_mode', 'left out; each service has an address of its own, and reaches the others by their names'],
  ['labels', 'left out; see `routes` for the labels of a proxy, and `podLabels` for others'],
]);
