/**
 * Names the objects with which a replica site asks to be promoted. It replaces `REQUEST` while it waits. Where a lock forbids that,
 * each period has its own name, which the primary site can read without the cost of a listing.
 */
import type { Archive } from './archive.ts';
import { compactTime } from './format.ts';

export const REQUEST = 'site/request.json';
/** A request is renewed after this many ms. */
export const REQUEST_PERIOD = 10_000;

const FOLDER = 'site/requests';

/** @param time an archive time in ms */
export function requestName(time: number): string {
  return `${FOLDER}/${compactTime(time - (time % REQUEST_PERIOD))}.json`;
}

export async function* expiredRequests({ store }: Archive, before: number): AsyncGenerator<string, void> {
  for await (const name of store.list(FOLDER)) if (name < requestName(before)) yield name;
}
