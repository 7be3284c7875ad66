/** The watches of a simulated API server: ordered changes, periodic bookmarks, and refusal of compacted versions. */
import { KubeApiError, RESOURCE_TYPES } from '@holdfast/kube';
import type { Change, SimulatedApi } from '../simulated-api.ts';
import { isSelected } from '../simulated-client.ts';
import type { SimulatedProcess, VirtualTime } from '@holdfast/testing/virtual-time';
import type { NetworkLink } from './network-link.ts';

/** In ms. */
const BOOKMARK_AFTER = 60_000;

interface Watched {
  readonly kind: string;
  readonly namespace: string | undefined;
  readonly labelSelector: string | undefined;
}

/** The watch events up to a version. */
interface News {
  readonly lines: readonly string[];
  readonly version: number;
}

export class SimulatedWatches {
  readonly #api: SimulatedApi;
  readonly #time: VirtualTime;
  /** The watches that wait for a change, each with its kind. */
  readonly #waiting = new Map<() => void, string>();
  #oldest = 0;

  constructor(api: SimulatedApi, time: VirtualTime) {
    this.#api = api;
    this.#time = time;
    api.onChange = ({ kind }) => {
      for (const [tell, awaited] of this.#waiting) if (awaited === kind) tell();
    };
  }

  /** Compacts the history, so that no watch can start before now and lagging watches end. */
  compact(): void {
    this.#oldest = this.#api.history.length;
  }

  /** Behaves like the client's `stream`. */
  async *stream(
    path: string,
    over: { link: NetworkLink; owner: SimulatedProcess; signal: AbortSignal },
  ): AsyncGenerator<Buffer> {
    const { pathname, searchParams } = new URL(path, 'https://api.invalid');
    const watched = watchedAt(pathname, searchParams.get('labelSelector') ?? undefined);
    const ends = this.#time.now + Number(searchParams.get('timeoutSeconds')) * 1000;
    let version = Number(searchParams.get('resourceVersion'));
    while (this.#time.now < ends) {
      const after = version;
      const news = await over.link.exchange<News>(
        over.owner,
        (answer) => this.#serve(watched, after, answer),
        over.signal,
      );
      ({ version } = news);
      yield Buffer.from(news.lines.join(''));
    }
  }

  #serve(watched: Watched, after: number, answer: (outcome: () => News) => void): void {
    if (after < this.#oldest)
      return answer(() => {
        throw new KubeApiError(`watch ${watched.kind}`, 410, { reason: 'Expired' });
      });
    const tell = (): void => {
      if (this.#waiting.delete(tell)) answer(() => this.#news(watched, after));
    };
    this.#waiting.set(tell, watched.kind);
    if (this.#api.changedAt(watched.kind) > after) tell();
    else this.#time.after(BOOKMARK_AFTER, tell, this.#time.world);
  }

  #news(watched: Watched, after: number): News {
    const { history } = this.#api;
    const events = history
      .slice(after)
      .flatMap((change, at) => eventOf(change, after + at + 1, watched) ?? []);
    const bookmark = { type: 'BOOKMARK', object: { metadata: { resourceVersion: String(history.length) } } };
    const lines = (events.length > 0 ? events : [bookmark]).map((event) => `${JSON.stringify(event)}\n`);
    return { lines, version: history.length };
  }
}

function watchedAt(path: string, labelSelector: string | undefined): Watched {
  const type = Object.values(RESOURCE_TYPES).find(({ plural }) => path.endsWith(`/${plural}`));
  if (type === undefined) throw new Error(`nothing can be watched at ${path}`);
  return { kind: type.kind, namespace: type.namespaced ? 'default' : undefined, labelSelector };
}

function eventOf({ kind, name, object }: Change, version: number, watched: Watched): object | undefined {
  if (kind !== watched.kind) return undefined;
  if (object !== undefined) return isSelected(object, watched) ? { type: 'MODIFIED', object } : undefined;
  const metadata = { name, namespace: watched.namespace, resourceVersion: String(version) };
  return { type: 'DELETED', object: { metadata } };
}
