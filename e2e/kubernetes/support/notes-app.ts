/** Runs the notes service, which uses session handoff, as an App in its own namespace, with helpers for tests. */
import type { ServiceStatus } from '@holdfast/engine/status';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { namesOf, SERVICE_LABEL, type Pod } from '@holdfast/kubernetes/drills';
import { followPodLogs, type ConfigMap } from '@holdfast/kubernetes/testing';
import { isReplicated } from '@holdfast/router/handoff';
import { decodeStoredText, TABLE_KEY } from '@holdfast/router/plan';
import { until } from '@holdfast/testing/until';
import type { Holdfast } from './holdfast.ts';
import { isReady, TestApp } from './test-app.ts';

const NAME = 'notes';
/** A service without handoff, whose new instances warm up. */
const SHELF = 'shelf';
/** The warm-up has ten steps, each long enough to include a reconciliation. The value is in ms. */
const WARMUP = 30_000;
/** How long reaching the desired state may take on a busy machine, in ms. */
const WHOLE_WITHIN = 120_000;

const WARM_WITHIN = WHOLE_WITHIN + WARMUP;
/** Of two, rounded. */
const EVEN = 0.499;

/** As far as the spec of the tests goes. */
const SPEC = {
  services: {
    notes: {
      image: 'localhost/notes:1',
      health: { ready: '/ready' },
      stateful: { key: { header: 'x-user' }, handoff: true, drain: '30s' },
      instances: { min: 2, max: 4 },
      stop: '5s',
    },
    // The same program, alone each: users stay where their sessions are.
    shelf: {
      image: 'localhost/notes:1',
      health: { ready: '/ready' },
      stateful: { key: { header: 'x-user' }, warmup: `${WARMUP / 1000}s`, drain: '1s' },
      instances: { min: 1, max: 2 },
      stop: '1s',
    },
  },
  routes: { '/': NAME, '/shelf': SHELF },
  router: {},
};

export interface WholeOptions {
  /** UIDs of pods that have to be gone. */
  readonly without?: ReadonlySet<string>;
  /** A node that does not answer: what is on it does not count. */
  readonly lost?: string;
}

export class NotesApp implements AsyncDisposable {
  /** What the instances have written, a list for each container. */
  readonly lines = new Map<string, string[]>();
  readonly #app: TestApp;
  readonly #over = new AbortController();
  readonly #followed: Promise<void>;

  private constructor(app: TestApp) {
    this.#app = app;
    this.#followed = followPodLogs(app.client, {
      selector: { namespace: app.namespace, labelSelector: SERVICE_LABEL },
      wants: ({ part, container }) => part === NAME && container === NAME,
      count: 0,
      onLine: ({ id, text }) => this.lines.set(id, [...(this.lines.get(id) ?? []), text]),
      onError: () => undefined,
      signal: this.#over.signal,
    });
  }

  static async start(holdfast: Holdfast): Promise<NotesApp> {
    const app = new NotesApp(new TestApp(holdfast, await holdfast.namespace('hand-over'), NAME));
    await app.#app.applySpec(SPEC);
    await app.whole(2);
    return app;
  }

  /** Address of the routers' Service. */
  async host(): Promise<string> {
    return new URL(await this.#app.url()).hostname;
  }

  /**
   * Picks one router, on the preferred node if possible, because a load balancer detects a dead router at its own pace.
   */
  async someRouter(preferred: string): Promise<{ readonly node: string; readonly host: string }> {
    const ready = (await this.#app.pods('router')).filter(isReady);
    const { spec, status } = ready.find((pod) => pod.spec.nodeName === preferred) ?? ready[0] ?? {};
    return { node: spec?.nodeName ?? '', host: status?.podIP ?? '' };
  }

  async scale(count: number, service = NAME): Promise<void> {
    await this.#app.scale({ [service]: count });
  }

  async restart(): Promise<void> {
    await this.#app.restart(NAME);
  }

  async service(wanted = NAME): Promise<ServiceStatus | undefined> {
    return (await this.#app.state()).services?.find(({ name }) => name === wanted);
  }

  pods(service = NAME): Promise<readonly Pod[]> {
    return this.#app.pods(service);
  }

  remove({ metadata }: Pod): Promise<void> {
    return this.#app.client.remove(RESOURCE_TYPES.Pod, metadata, { gracePeriodSeconds: 0 });
  }

  /** Counts the slots whose owner and backup owner are on the same node. */
  slotsOnOneNode(): Promise<number> {
    return this.slotsTogether((node) => node);
  }

  /** Likewise for other places; `placeOf` says where a node is. */
  async slotsTogether(placeOf: (node: string) => string | undefined): Promise<number> {
    const [pods, map] = await Promise.all([
      this.pods(),
      this.#app.get<ConfigMap>(RESOURCE_TYPES.ConfigMap, namesOf(NAME).owners(NAME)),
    ]);
    const nodes = new Map(pods.map(({ metadata, spec }) => [metadata.name, placeOf(spec.nodeName ?? '')]));
    const table = decodeStoredText(map?.data?.[TABLE_KEY] ?? '');
    if (!isReplicated(table)) throw new Error('the table has no copies');
    const nodeAt = (place: number | undefined): string | undefined =>
      nodes.get(table.owners[place ?? -1] ?? '');
    return table.slots.filter((owner, slot) => nodeAt(owner) === nodeAt(table.seconds[slot])).length;
  }

  /** Adds an instance to the service that warms up. @returns the shares that it was given, one after the other */
  async warmUp(): Promise<number[]> {
    const [old] = await this.pods(SHELF);
    const shares: number[] = [];
    await this.scale(2, SHELF);
    await until('the new instance is warm', WARM_WITHIN, async () => {
      const service = await this.service(SHELF);
      const added = service?.instances.find(({ id }) => id !== old?.metadata.name);
      const share = added?.share ?? 0;
      if (share !== (shares.at(-1) ?? 0)) shares.push(share);
      return share > EVEN;
    });
    return shares;
  }

  /** Waits until there are so many, all of them own a share, and every slot is at two of them. */
  async whole(count: number, { without = new Set(), lost }: WholeOptions = {}): Promise<void> {
    const isWhole = async (): Promise<boolean> => {
      const [all, service] = await Promise.all([this.pods(), this.service()]);
      const pods = all.filter(({ spec }) => lost === undefined || spec.nodeName !== lost);
      const instances = (service?.instances ?? []).filter(
        ({ state, node }) => lost === undefined || (state !== 'dead' && node !== lost),
      );
      const { alone, incomplete } = service?.copies ?? {};
      return (
        pods.length === count &&
        pods.every((pod) => isReady(pod) && !without.has(pod.metadata.uid ?? '')) &&
        instances.length === count &&
        instances.every(({ share = 0 }) => share > 0.99 / count) &&
        alone === 0 &&
        incomplete === 0
      );
    };
    await this.#app.until(`${count} instances have everything twice`, WHOLE_WITHIN, isWhole);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const service of [NAME, SHELF]) for (const pod of await this.pods(service)) await this.remove(pod);
    this.#over.abort();
    await this.#followed;
    await this.#app.end();
  }
}
