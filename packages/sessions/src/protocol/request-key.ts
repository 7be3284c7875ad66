/**
 * Finds a request's user and slot in an instance. It must hash exactly the bytes that the router hashes, so both use
 * the rules in `user-key.ts`.
 */
import { isUtf8 } from 'node:buffer';
import type { IncomingMessage } from 'node:http';
import { UserError } from '@holdfast/base';
import type { UserKey } from './options.ts';
import { userKeyOf } from './user-key.ts';
import { slotOf } from './slot.ts';

export interface RequestKey {
  readonly key: string;
  readonly slot: number;
}

/** @throws UserError unless the text is like `header:x-user`, `cookie:sid`, `query:user` or `path:2` */
export function parseKeySource(text: string): UserKey {
  const [, kind, name = ''] = /^(header|cookie|query|path):(.+)$/.exec(text) ?? [];
  if (kind === 'header') return { kind, name: name.toLowerCase() };
  if (kind === 'cookie') return { kind, name, assign: false };
  if (kind === 'query') return { kind, name };
  if (kind === 'path' && /^[1-9]\d?$/.test(name)) return { kind, segment: Number(name) };
  throw new UserError(
    `The key of a session must be header:NAME, cookie:NAME, query:NAME or path:N, not ${JSON.stringify(text)}`,
  );
}

/** Formats a key as the text that `parseKeySource` reads. */
export function keySource(key: UserKey): string {
  return `${key.kind}:${key.kind === 'path' ? key.segment : key.name}`;
}

/** Returns undefined if the request has no user key, and `invalid` if the key is not UTF-8. */
export function requestKey(source: UserKey, request: IncomingMessage): RequestKey | 'invalid' | undefined {
  const bytes = userKeyOf(source, request);
  if (bytes === undefined || bytes.length === 0) return undefined;
  return isUtf8(bytes) ? { key: bytes.toString('utf8'), slot: slotOf(bytes) } : 'invalid';
}
