/** The name of an object in `holes/` says all about entries or a base backup that are missing or damaged. */
import type { Archive } from './archive.ts';
import { baseNames, entryName } from './format.ts';

export type Hole =
  | { readonly kind: 'log'; readonly first: number; readonly last: number }
  | { readonly kind: 'base'; readonly id: string };

const HOLES = 'holes';

export function holeName(hole: Hole): string {
  return `${HOLES}/${hole.kind}-${hole.kind === 'log' ? `${hole.first}-${hole.last}` : hole.id}`;
}

export function describeHole(hole: Hole): string {
  if (hole.kind === 'base') return `${baseNames(hole.id).data} is missing or damaged`;
  const more = hole.last > hole.first ? ` to ${entryName(hole.last)} are` : ' is';
  return `${entryName(hole.first)}${more} missing or damaged`;
}

export async function knownHoles({ store, foundHoles }: Archive): Promise<Hole[]> {
  const names = new Set(foundHoles);
  for await (const name of store.list(HOLES)) names.add(name);
  return [...names].flatMap((name): Hole[] => {
    const [, first, last, id] = /\/(?:log-(\d+)-(\d+)|base-(.+))$/.exec(name) ?? [];
    if (id !== undefined) return [{ kind: 'base', id }];
    return first === undefined ? [] : [{ kind: 'log', first: Number(first), last: Number(last) }];
  });
}
