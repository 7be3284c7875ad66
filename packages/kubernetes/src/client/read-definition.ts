/** Reads an App together with its parsed spec. It is apart from `app-access.ts`, so that `status` does not load the parser. */
import type { App } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import type { AppObject } from '../platform/observe/kinds.ts';
import { readApp } from './app-access.ts';
import type { ClusterApp } from './connection.ts';

export interface Definition {
  readonly object: AppObject;
  /** The model of `object.spec`. */
  readonly app: App;
}

/** @throws UserError when the App does not exist, or its spec is invalid */
export async function readDefinition({
  client,
  ref,
}: Pick<ClusterApp, 'client' | 'ref'>): Promise<Definition> {
  const object = await readApp(client, ref);
  return { object, app: appFromData(object.spec) };
}
