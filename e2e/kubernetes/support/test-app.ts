/** An App in a namespace of its own, and what tests ask of it through the API server. */
import type { Status } from '@holdfast/engine/status';
import { RESOURCE_TYPES, type KubeClient, type KubeObject, type ResourceType } from '@holdfast/kube';
import { conditionOf, SERVICE_LABEL, type AppObject, type Pod } from '@holdfast/kubernetes/drills';
import { restartAnnotations, scaleAnnotations, type Condition } from '@holdfast/kubernetes/testing';
import type { App } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import { until } from '@holdfast/testing/until';
import type { TestCluster } from './cluster.ts';
import type { Holdfast, TestNamespace } from './holdfast.ts';
import { removeNamespace } from './remove-namespace.ts';

/** How long an installation or a change may take to become Ready on a busy machine, in ms. */
export const READY_WITHIN = 180_000;

type Strings = Readonly<Record<string, string>>;

interface AppState extends Partial<Status> {
  readonly conditions?: readonly Condition[];
  readonly observedGeneration?: number;
}

interface Event extends KubeObject {
  readonly eventTime?: string | null;
  /** By what tells events the older way, as kubelets do. */
  readonly deprecatedLastTimestamp?: string | null;
  readonly reason?: string;
  readonly note?: string;
  readonly type?: string;
  readonly regarding?: { readonly kind?: string; readonly name?: string };
}

export interface RecordedEvent {
  /** `App`, or the kind of another object. */
  readonly about: string;
  readonly type: string;
  readonly reason: string;
  readonly note: string;
  /** All of it, with the time first. */
  readonly text: string;
}

export class TestApp implements AsyncDisposable {
  readonly cluster: TestCluster;
  readonly client: KubeClient;
  readonly namespace: string;
  readonly name: string;

  /** Disposing of the App removes its namespace. */
  constructor({ cluster, client }: Holdfast, namespace: Pick<TestNamespace, 'name'>, name: string) {
    this.cluster = cluster;
    this.client = client;
    this.namespace = namespace.name;
    this.name = name;
  }

  async applySpec(spec: object, metadata: object = {}): Promise<void> {
    await this.client.apply({
      apiVersion: 'holdfast.dev/v1alpha1',
      kind: 'App',
      metadata: { namespace: this.namespace, name: this.name, ...metadata },
      spec: { name: this.name, ...spec },
    } as KubeObject);
  }

  /** Does what `holdfast scale` does. */
  scale(counts: Readonly<Record<string, number>>): Promise<void> {
    return this.#override((object, app) => scaleAnnotations(object, app, counts));
  }

  /** Does what `holdfast restart` does, for each service. */
  async restart(...services: readonly string[]): Promise<void> {
    for (const service of services)
      await this.#override((object, app) => restartAnnotations(object, app, service));
  }

  async #override(annotationsOf: (object: AppObject, app: App) => Strings): Promise<void> {
    const object = await this.get<AppObject>(RESOURCE_TYPES.App, this.name);
    if (object === undefined) throw new Error('there is no App');
    const annotations = annotationsOf(object, appFromData(object.spec));
    const ref = { namespace: this.namespace, name: this.name };
    await this.client.mergePatch(RESOURCE_TYPES.App, ref, { metadata: { annotations } });
  }

  kubectl(...args: string[]): Promise<string> {
    return this.cluster.kubectl(['--namespace', this.namespace, ...args]);
  }

  async create(apiVersion: string, kind: string, name: string, content: object): Promise<void> {
    await this.client.create({ apiVersion, kind, metadata: { namespace: this.namespace, name }, ...content });
  }

  async state(): Promise<AppState & { readonly generation: number }> {
    const app = await this.get<AppObject>(RESOURCE_TYPES.App, this.name);
    return { ...(app?.status as AppState | undefined), generation: app?.metadata.generation ?? 0 };
  }

  /** Returns undefined until the controller has observed the current spec. */
  async condition(type: string): Promise<Condition | undefined> {
    const { generation, observedGeneration, conditions } = await this.state();
    if (observedGeneration !== generation) return undefined;
    return conditionOf({ status: { conditions: conditions ?? [] } }, type);
  }

  /** Waits until the current spec is rolled out everywhere. */
  async ready(withinMs = READY_WITHIN): Promise<void> {
    await this.until('it is Ready', withinMs, async () => (await this.condition('Ready'))?.status === 'True');
  }

  /** Waits until every instance is ready, none leaves, and each of a stateful service owns its share of the users. */
  async quiet(withinMs = READY_WITHIN): Promise<void> {
    await this.until('all is quiet', withinMs, async () => {
      const pods = (await this.pods()).filter(
        ({ metadata }) => metadata.labels?.[SERVICE_LABEL] !== undefined,
      );
      if (!pods.every(isReady) || (await this.condition('Ready'))?.status !== 'True') return false;
      const { services = [] } = await this.state();
      const known = services.flatMap(({ instances }) => instances);
      return (
        known.length === pods.length && known.every(({ state, share }) => state === 'ready' && share !== 0)
      );
    });
  }

  /** Waits for a condition that is True. @returns its message */
  async reported(type: string, reason: string, withinMs = READY_WITHIN): Promise<string> {
    let message = '';
    await this.until(`it is ${type}: ${reason}`, withinMs, async () => {
      const condition = await this.condition(type);
      message = condition?.message ?? '';
      return condition?.status === 'True' && condition.reason === reason;
    });
    return message;
  }

  /** Waits until a condition has this status, and a message that matches. */
  async says(type: string, status: 'True' | 'False', pattern = /./): Promise<void> {
    await this.until(`${type} is ${status}: ${String(pattern)}`, READY_WITHIN, async () => {
      const condition = await this.condition(type);
      return condition?.status === status && pattern.test(condition.message ?? '');
    });
  }

  /** Like `until`, but a timeout reports the App's state. */
  async until(what: string, withinMs: number, isSo: () => Promise<boolean>): Promise<void> {
    try {
      await until(what, withinMs, isSo);
    } catch (cause) {
      const [state, pods, story] = await Promise.all([this.state(), this.pods(), this.story()]);
      const names = pods.map(({ metadata, status }) => `${metadata.name} ${status?.phase ?? ''}`);
      throw new Error([String(cause), JSON.stringify(state, undefined, 1), ...names, ...story].join('\n'), {
        cause,
      });
    }
  }

  /** Returns the controller's Events about the App, in order. */
  async events(): Promise<readonly RecordedEvent[]> {
    return (await this.#recorded()).filter(({ about }) => about === 'App');
  }

  /** Also returns the warnings about other objects, such as a killed container, for a failure message. */
  async story(): Promise<readonly string[]> {
    return (await this.#recorded()).map(({ text }) => text);
  }

  /** Returns every Event of the App, and the unusual ones of other objects. */
  async #recorded(): Promise<readonly RecordedEvent[]> {
    const { items } = await this.client.list<Event>(RESOURCE_TYPES.Event, { namespace: this.namespace });
    return items
      .filter(
        ({ regarding, type, reason }) =>
          regarding?.kind === 'App' || type === 'Warning' || reason === 'Killing',
      )
      .map(({ eventTime, deprecatedLastTimestamp, regarding = {}, type = '', reason = '', note = '' }) => {
        const { kind: about = '', name = '' } = regarding;
        const object = about === 'App' ? '' : `${name}: `;
        const at = eventTime ?? deprecatedLastTimestamp ?? '';
        return { about, type, reason, note, text: `${at} ${object}${reason}: ${note}` };
      })
      .toSorted((one, other) => (one.text < other.text ? -1 : 1));
  }

  get<T extends KubeObject>(type: ResourceType, name: string): Promise<T | undefined> {
    return this.client.get<T>(type, { namespace: this.namespace, name });
  }

  /** The pods of one part (a service, `database`, `router`, `migrations`) or of all, also those that leave. */
  async pods(part?: string): Promise<readonly Pod[]> {
    const labelSelector = [
      'holdfast.dev/app',
      ...(part === undefined ? [] : [`app.kubernetes.io/name=${part}`]),
    ];
    const options = { namespace: this.namespace, labelSelector: labelSelector.join(',') };
    return (await this.client.list<Pod>(RESOURCE_TYPES.Pod, options)).items;
  }

  /** One that is ready and stays. */
  async readyPod(part: string, isFit: (pod: Pod) => boolean = () => true): Promise<Pod> {
    const found = (await this.pods(part)).find((pod) => isReady(pod) && isFit(pod));
    if (found === undefined) throw new Error(`no pod of ${part} is ready`);
    return found;
  }

  /** Where users reach it: the address of its Service. */
  async url(): Promise<string> {
    const service = await this.get<KubeObject & { readonly spec: { readonly clusterIP: string } }>(
      RESOURCE_TYPES.Service,
      `${this.name}-router`,
    );
    if (service === undefined) throw new Error('the router has no Service');
    const { clusterIP } = service.spec;
    return `http://${clusterIP.includes(':') ? `[${clusterIP}]` : clusterIP}`;
  }

  /** Returns the value of one key of a Secret. */
  async secret(name: string, key: string): Promise<string> {
    const secret = await this.get<KubeObject & { readonly data?: Strings }>(RESOURCE_TYPES.Secret, name);
    return Buffer.from(secret?.data?.[key] ?? '', 'base64').toString();
  }

  /** Removes the App and its namespace; returns when they are gone, so that no pod of theirs disturbs what follows. */
  end(): Promise<void> {
    return removeNamespace(this.cluster, this.namespace);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.end();
  }
}

export function isReady(pod: Pod): boolean {
  return pod.metadata.deletionTimestamp === undefined && conditionOf(pod, 'Ready')?.status === 'True';
}
