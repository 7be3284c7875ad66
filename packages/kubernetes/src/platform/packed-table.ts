/**
 * Compresses the owner table of a cached ConfigMap. Its text is 180 KB, more than all other objects of an App together,
 * and is only read when it changes.
 */
import { deflateSync, inflateSync } from 'node:zlib';
import { TABLE_KEY } from '@holdfast/router/plan';
import type { ConfigMap } from './observe/kinds.ts';

/** Returns an equal object. */
export function withPackedTable(map: ConfigMap): ConfigMap {
  const { [TABLE_KEY]: text, ...others } = map.data ?? {};
  if (text === undefined) return map;
  // A string is smaller than the buffer, which is a view of a whole zlib chunk.
  const packed = deflateSync(text, { level: 1 }).toString('latin1');
  const data = {
    ...others,
    get [TABLE_KEY](): string {
      return inflateSync(Buffer.from(packed, 'latin1')).toString();
    },
  };
  return { ...map, data };
}
