/** Compares the objects that two specs render to, for `diff`. Pure. */
import { isMap, UserError } from '@holdfast/base';
import { appFromData } from '@holdfast/spec/parse';
import type { Manifest } from '../../platform/objects/manifest.ts';
import { ANNOTATIONS } from '../../platform/objects/names.ts';
import { renderedObjects, type OfflineRenderOptions } from '../../platform/objects/rendered-objects.ts';
import { differences, type Difference } from './differences.ts';

export interface ObjectChange {
  readonly kind: string;
  readonly name: string;
  readonly change: 'made' | 'removed' | 'changed';
  /** Empty unless `change` is `changed`. */
  readonly differences: readonly Difference[];
}

/** These annotations are hashes of fields that the comparison shows anyway. */
const DIGESTS: readonly string[] = [ANNOTATIONS.template, ANNOTATIONS.pod, ANNOTATIONS.applied];

/**
 * Values that may be secret are masked.
 * @param before undefined when there is no App yet
 */
export function objectChanges(
  before: unknown,
  after: unknown,
  rendering: OfflineRenderOptions,
): ObjectChange[] {
  const old = objectsOf(before, rendering);
  const now = objectsOf(after, rendering);
  const keys = [...new Set([...old.keys(), ...now.keys()])];
  return keys.flatMap((key) => change(old.get(key), now.get(key)) ?? []);
}

/** A spec that this version of Holdfast cannot parse has no objects to compare. */
function objectsOf(spec: unknown, rendering: OfflineRenderOptions): Map<string, Manifest> {
  try {
    const objects = spec === undefined ? [] : renderedObjects(appFromData(inOrder(spec)), rendering);
    return new Map(objects.map((object) => [`${object.kind} ${object.metadata.name}`, object]));
  } catch (error) {
    if (error instanceof UserError) return new Map();
    throw error;
  }
}

/** Sorts keys as the API server does, so that their order in the file is not a difference. */
function inOrder(value: unknown): unknown {
  if (!isMap(value)) return value;
  const entries = Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(entries.map(([key, item]) => [key, inOrder(item)]));
}

function change(before: Manifest | undefined, after: Manifest | undefined): ObjectChange | undefined {
  const { kind, metadata } = after ?? before ?? { kind: '', metadata: { name: '' } };
  const about = { kind, name: metadata.name };
  if (before === undefined) return { ...about, change: 'made', differences: [] };
  if (after === undefined) return { ...about, change: 'removed', differences: [] };
  const mayShow = (path: readonly string[]): boolean => kind !== 'Secret' && !isVariable(path);
  const found = differences(withoutDigests(before), withoutDigests(after), mayShow);
  return found.length === 0 ? undefined : { ...about, change: 'changed', differences: found };
}

function isVariable(path: readonly string[]): boolean {
  return path.includes('env') && path.at(-1) === 'value';
}

function withoutDigests(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutDigests);
  if (typeof value !== 'object' || value === null) return value;
  const kept = Object.entries(value).filter(([key]) => !DIGESTS.includes(key));
  return Object.fromEntries(kept.map(([key, item]) => [key, withoutDigests(item)]));
}
