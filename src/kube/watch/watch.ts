/**
 * A watch, which delivers one JSON event on each line until the server ends it
 * (https://kubernetes.io/docs/reference/using-api/api-concepts/#efficient-detection-of-changes).
 */
import { lines } from '../../base/lines.ts';
import { OperationError } from '../../base/errors.ts';
import type { KubeClient } from '../kube-client.ts';
import { KubeApiError, parseObject, type KubeStatus } from '../kube-error.ts';
import type { KubeObject, ResourceType } from '../kube-object.ts';
import { asSelected, selectionPath, type Selector } from '../list.ts';

export interface WatchEvent<T extends KubeObject> {
  /** A BOOKMARK's object only carries the resource version up to which all events have been sent. */
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK';
  readonly object: T;
}

export interface WatchOptions extends Selector {
  /** The watch starts after this version of the collection. */
  readonly resourceVersion: string;
  /** The server ends the watch after this many seconds. */
  readonly timeoutSeconds: number;
  readonly signal: AbortSignal;
  /** Called when the server has accepted the watch. */
  readonly onOpen?: () => void;
}

/**
 * Yields events until the server ends the watch.
 * @throws KubeApiError; if it `isGone`, list again
 */
export async function* watch<T extends KubeObject>(
  client: KubeClient,
  type: ResourceType,
  options: WatchOptions,
): AsyncGenerator<WatchEvent<T>, void> {
  const path = selectionPath(type, options, {
    watch: 'true',
    allowWatchBookmarks: 'true',
    resourceVersion: options.resourceVersion,
    timeoutSeconds: String(options.timeoutSeconds),
  });
  for await (const line of lines(client.stream(path, options.signal, options.onOpen)))
    if (line !== '') yield readEvent<T>(type, line, options);
}

function readEvent<T extends KubeObject>(
  type: ResourceType,
  line: string,
  selector: Selector,
): WatchEvent<T> {
  const event = parseObject(line) as { type?: string; object?: T & KubeStatus } | undefined;
  switch (event?.type) {
    case 'ADDED':
    case 'MODIFIED':
    case 'DELETED':
    case 'BOOKMARK':
      if (event.object?.metadata === undefined) break;
      return { type: event.type, object: asSelected<T>(event.object, selector) };
    case 'ERROR':
      throw new KubeApiError(`watch ${type.plural}`, event.object?.code ?? 500, event.object ?? {});
    case undefined:
    default:
  }
  throw new OperationError(`Cannot watch ${type.plural}: the API server sent an invalid event`);
}
