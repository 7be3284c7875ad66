/** Reads a whole collection in pages, as one consistent snapshot. */
import { KubeUnreachable, parseObject, apiError } from './kube-error.ts';
import { collectionPath, type KubeObject, type ResourceType } from './kube-object.ts';
import { withoutManagedFields } from './managed-fields.ts';
import type { RawResponse } from './http/transport.ts';

/** Selects objects of a type. */
export interface Selector {
  /** By default all namespaces are listed. */
  readonly namespace?: string | undefined;
  /** @example 'app.kubernetes.io/part-of=shop' */
  readonly labelSelector?: string | undefined;
  /** @example 'metadata.name=shop' */
  readonly fieldSelector?: string | undefined;
  /** The field manager whose applied fields are kept on each object; see managed-fields.ts. */
  readonly appliedBy?: string | undefined;
  /** Converts each object to an equal one that takes less memory, as soon as it has been read. */
  readonly compact?: ((object: KubeObject) => KubeObject) | undefined;
}

export interface KubeList<T> {
  readonly items: T[];
  /** The version from which a watch can continue. */
  readonly resourceVersion: string;
}

/** The number of objects in a page. A page is in memory three times while it is read, and an object may have 1 MB. */
const PAGE = 50;

interface Page {
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string };
  readonly items: readonly KubeObject[] | null;
}

/** Returns the path and query for a selection. */
export function selectionPath(
  type: ResourceType,
  { namespace, labelSelector, fieldSelector }: Selector,
  more: Readonly<Record<string, string>> = {},
): string {
  const query = new URLSearchParams(more);
  if (labelSelector !== undefined) query.set('labelSelector', labelSelector);
  if (fieldSelector !== undefined) query.set('fieldSelector', fieldSelector);
  return `${collectionPath(type, namespace)}?${query.toString()}`;
}

/** Returns an object in the form that the selector asks for. */
export function asSelected<T extends KubeObject>(object: T, { appliedBy, compact }: Selector): T {
  const found = withoutManagedFields(object, appliedBy);
  return compact === undefined ? found : (compact(found) as T);
}

/**
 * Reads all pages with `fetch`, which takes a path. If the first page's version expires (410), it reads everything
 * again without pagination.
 */
export async function readList<T extends KubeObject>(
  type: ResourceType,
  selector: Selector,
  fetch: (path: string) => Promise<RawResponse>,
): Promise<KubeList<T>> {
  const items: T[] = [];
  let query: Record<string, string> = { limit: String(PAGE) };
  for (;;) {
    const { status, body } = await fetch(selectionPath(type, selector, query));
    if (status === 410 && query['continue'] !== undefined) {
      items.length = 0;
      query = {};
      continue;
    }
    if (status >= 300) throw apiError(`list ${type.plural}`, status, body, type);
    const { metadata, items: some } = readPage(type, body);
    // The items of built-in lists have no apiVersion or kind.
    for (const item of some ?? []) {
      const object = { ...item, apiVersion: type.apiVersion, kind: type.kind } as T;
      items.push(asSelected(object, selector));
    }
    if ((metadata.continue ?? '') === '') return { items, resourceVersion: metadata.resourceVersion };
    query = { limit: String(PAGE), continue: metadata.continue ?? '' };
  }
}

function readPage(type: ResourceType, body: Buffer): Page {
  const page = parseObject(body.toString());
  if (page?.['metadata'] === undefined || page['items'] === undefined) {
    throw new KubeUnreachable(`Cannot list ${type.plural}: the answer is not a list`);
  }
  return page as unknown as Page;
}
