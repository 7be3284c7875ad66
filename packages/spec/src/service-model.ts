/** The model of a service. `model.ts` exports it with the rest of the application. */
import type { TableKind } from '@holdfast/router/options';
import type { SessionOptions } from '@holdfast/sessions/protocol';
import type { PlacementInFile } from './schema/placement-schema.ts';

/** Where the value of one environment variable comes from. */
export type ValueSource =
  | { readonly kind: 'value'; readonly value: string }
  /** A random value of `bytes` bytes, generated once and kept for the application's lifetime. */
  | { readonly kind: 'generate'; readonly bytes: number }
  /** A variable of the shell that ran `up`. */
  | { readonly kind: 'from'; readonly variable: string }
  /** A file's content without its final newline. The path is relative to the folder of `holdfast.yaml`. */
  | { readonly kind: 'file'; readonly path: string }
  /** A key of a Kubernetes Secret, or on a machine the file `.holdfast/secrets/SECRET/KEY`. */
  | { readonly kind: 'secret'; readonly secret: string; readonly key: string }
  /** The value of another service's variable `key`. */
  | { readonly kind: 'service'; readonly service: string; readonly key: string }
  /** A key of a Kubernetes ConfigMap, which a machine reads like a secret. */
  | { readonly kind: 'configMap'; readonly configMap: string; readonly key: string }
  /** Text with `${NAME}` for other variables, and `$$` for a dollar sign. `{ variable: NAME }` is the template `${NAME}`. */
  | { readonly kind: 'template'; readonly template: string };

export interface Health {
  /** The path of the readiness probe. */
  readonly ready: string;
  /** Replaces the HTTP readiness probe. A TCP or HTTP/2 service always has one. */
  readonly check?: { readonly kind: 'tcp' } | { readonly kind: 'command'; readonly command: string };
  /** The name of the port that is probed, unless that is the main one. */
  readonly portName?: string;
  /** The path of the liveness probe. Without one, an instance is alive while its process runs. */
  readonly live?: string;
  /** How long an instance may take to become ready for the first time, in ms. */
  readonly start: number;
  /** The timeout of one probe, in ms. The default depends on the platform. */
  readonly timeout?: number;
  /** The probes' request headers. */
  readonly headers?: Readonly<Record<string, string>>;
}

export interface Stateful extends SessionOptions {
  /** Set if the instances share their sessions, so that any of them can serve a user. */
  readonly affinity?: 'preferred';
  readonly table: TableKind;
  /** How long a draining instance may keep its users, in ms. */
  readonly drain: number;
  /** How long a new instance takes to reach its full share of slots, in ms. 0 disables warm-up. */
  readonly warmup: number;
  /** How long an instance on a silent node is waited for, in ms. */
  readonly nodeTimeout: number;
  /** Whether instances implement the handoff protocol (docs/internals/session-handoff-protocol.md). */
  readonly handoff: boolean;
}

/** The steps of a canary release. */
export interface RolloutSteps {
  /** The percentages of users that get the new version before all do, in ascending order. */
  readonly steps: readonly number[];
  /** How long each step is compared, in ms. */
  readonly hold: number;
  /** The steps that wait for `rollout promote`. */
  readonly pauseAt: readonly number[];
  readonly lowTraffic: 'continue' | 'wait' | 'abort';
  /** The request header that identifies a user of a stateless service, instead of a cookie. */
  readonly userHeader?: string | undefined;
}

/** The Kubernetes resources of one container. */
export interface Resources {
  /** The CPU request, in millicores. */
  readonly cpu?: number;
  /** The memory request, and by default the limit, in bytes. */
  readonly memory?: number;
  readonly limits?: { readonly cpu?: number; readonly memory?: number };
}

/** The bounds of the number of instances. Any of the other fields enables autoscaling between them. */
export interface InstanceCount {
  readonly min: number;
  readonly max: number;
  /**
   * The target utilisation of a stateless service, in percent of `resources.cpu` (which is then set), or on a machine
   * of one CPU.
   */
  readonly cpu?: number;
  /**
   * The target utilisation of a stateless service on Kubernetes, in percent of `resources.memory` (which is then set).
   */
  readonly memory?: number;
  /** The target number of sessions per instance of a stateful service. */
  readonly sessions?: number;
  /** The target number of requests per second per instance. */
  readonly requests?: number;
}

/** How an image is built. `context` is relative to the folder of `holdfast.yaml`, and `dockerfile` to the context. */
export interface Build {
  readonly context: string;
  readonly dockerfile?: string;
  readonly target?: string;
  readonly args?: Readonly<Record<string, string>>;
  /** An image that takes the place of the Dockerfile. */
  readonly from?: string;
  /** By their path in the image. */
  readonly copy?: Readonly<Record<string, CopiedFolder>>;
}

export interface CopiedFolder {
  readonly folder: string;
  readonly owner?: string | undefined;
  readonly except?: readonly string[] | undefined;
}

/** A service has a command, an image or both. A key that the file omits is absent, so that it is not part of the revision hash. */
export interface Service {
  readonly name: string;
  /** The command that starts one instance on a machine: `run` in the file, or else `command`. */
  readonly run?: string;
  /** The container image on Kubernetes. */
  readonly image?: string;
  /** Only a file has this. An App on a cluster has the resulting image instead. */
  readonly build?: Build;
  /** The shell command that replaces the image's entrypoint, followed by the file's `args`. */
  readonly command?: string;
  /** The arguments that replace the image's CMD, if there is no `command`. */
  readonly args?: readonly string[];
  /** An absolute path in the container, or on a machine a path relative to the folder of `holdfast.yaml`. */
  readonly workingDir?: string;
  readonly user?: ContainerUser;
  readonly runAsRoot?: true;
  /** The container's port, if the file sets it. */
  readonly port?: number;
  /** Set if the main port does not speak HTTP, so that the router does not know the service. */
  readonly isTcp?: true;
  /** Set if the main port speaks HTTP/2 without TLS. */
  readonly isHttp2?: true;
  readonly ports?: Readonly<Record<string, NamedPort>>;
  readonly stopSignal?: NodeJS.Signals;
  /** Set if a release stops all old instances before it starts new ones. */
  readonly strategy?: 'recreate';
  readonly env: Readonly<Record<string, ValueSource>>;
  /** Later sets override earlier ones, and `env` overrides them all. */
  readonly envFrom?: readonly VariableSet[];
  /** The mounted files, by their path in the container. */
  readonly files?: Readonly<Record<string, FileSource>>;
  /** The mounted volumes, by their name in `App.volumes`. */
  readonly volumes?: Readonly<Record<string, VolumeMount>>;
  readonly dependsOn?: readonly string[];
  /** The App's placement, with the service's own keys merged into it. */
  readonly placement?: Placement;
  readonly podPatch?: Readonly<Record<string, unknown>>;
  readonly health: Health;
  /** Set if the file gives `health.start`, which then holds however slow the machine is. */
  readonly hasStartLimit?: true;
  /** Present when instances keep their users' sessions in memory. */
  readonly stateful?: Stateful;
  readonly rollout?: RolloutSteps;
  /** Set for a worker, which has no address, gets no requests, and is ready while it runs. */
  readonly isWorker?: true;
  /** Set if the service has no access to the database. */
  readonly databaseAccount?: false;
  /** The databases that the file names for it. `databaseNamesOf` knows the default. */
  readonly databases?: readonly string[];
  /** Set if the service connects to the database without the SQL proxy. */
  readonly databaseProxy?: false;
  /** Set if the SQL proxy may run its reads on replicas. */
  readonly spreadReads?: true;
  /** `ledgerAccessOf` knows the default. */
  readonly ledgerAccess?: 'none' | 'append' | 'erase';
  /** Set if the service uses the migrator's account instead of its own. */
  readonly changesSchema?: true;
  /**
   * With `url`, the service does not get the components of `DATABASE_URL`. Unset means `all`, plus a warning about
   * `.env` clashes.
   */
  readonly databaseVariables?: 'all' | 'url' | 'none';
  /** The names under which the pods of the App reach it. */
  readonly hostNames?: readonly string[];
  /** The port on which users reach the main port directly. */
  readonly publish?: number;
  readonly resources?: Resources;
  readonly instances: InstanceCount;
  /** How long a stateless instance may drain, and how long any instance may take to exit after its stop signal, in ms. */
  readonly stop: number;
}

export interface ContainerUser {
  readonly uid: number;
  readonly gid?: number;
}

/** A TCP port besides the main one. */
export interface NamedPort {
  /** The container's port. */
  readonly port: number;
  /** The port on which users reach it. Without one, only other services do. */
  readonly publish?: number;
}

/** Where the content of a mounted file comes from. */
export type FileSource = Extract<ValueSource, { kind: 'value' | 'file' | 'secret' | 'configMap' }>;

/** A whole set of variables. `name` is the path of an env file, or the name of a Secret or ConfigMap. */
export interface VariableSet {
  readonly kind: 'file' | 'secret' | 'configMap';
  readonly name: string;
}

/** A service's use of one of the application's volumes. */
export interface VolumeMount {
  readonly path: string;
  readonly perInstance?: true;
}

/** Where pods run on Kubernetes, and as whom. The fields have the names and the format that they have in the file. */
export type Placement = { readonly [Key in keyof PlacementInFile]?: NonNullable<PlacementInFile[Key]> };
