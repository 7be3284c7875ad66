/**
 * Packs the files that `files` and `envFrom` name into Secrets, since any of them may hold a password. Each Secret is immutable and
 * named by its content, so a changed file is a changed spec, and a rollback finds the old one.
 */
import { resolve } from 'node:path';
import { entriesOf, isMap, valueAt } from '@holdfast/base';
import { readEnvFile, readNamedFile } from '@holdfast/spec/parse';
import { digest, manifest, type Manifest } from '../../platform/objects/manifest.ts';
import { labelsOf } from '../../platform/objects/names.ts';
import type { AppRef } from '../app-access.ts';

export const UPLOADS_PART = 'uploaded-files';
const KEY = 'content';

export interface PackedServices {
  /** The spec's `services`, with a reference to a Secret in place of each file. */
  readonly services: Readonly<Record<string, unknown>>;
  readonly secrets: readonly Manifest[];
}

/** @throws UserError for a file that is missing, too large or invalid */
export async function packServiceFiles(
  ref: AppRef,
  services: unknown,
  folder: string,
): Promise<PackedServices> {
  const secrets = new Map<string, Manifest>();
  const upload = (values: Readonly<Record<string, Buffer | string>>): string => {
    const data = Object.fromEntries(
      Object.entries(values).map(([key, value]) => [key, Buffer.from(value).toString('base64')]),
    );
    const name = `${ref.name}-file-${digest(data)}`;
    const about = { namespace: ref.namespace, labels: labelsOf(ref.name, UPLOADS_PART) };
    secrets.set(name, manifest('v1 Secret', name, about, { type: 'Opaque', immutable: true, data }));
    return name;
  };
  const pathIn = (source: unknown): string | undefined => {
    const file = valueAt(source, 'file');
    return typeof file === 'string' ? resolve(folder, file) : undefined;
  };
  const packFile = async (source: unknown, where: string): Promise<unknown> => {
    const path = pathIn(source);
    return path === undefined
      ? source
      : { secret: upload({ [KEY]: await readNamedFile(path, where) }), key: KEY };
  };
  const packSet = async (source: unknown, where: string): Promise<unknown> => {
    const path = pathIn(source);
    return path === undefined ? source : { secret: upload(await readEnvFile(path, where)) };
  };
  const packed = await mapEntries(services, async (service, name) => {
    const files = valueAt(service, 'files');
    const sets = valueAt(service, 'envFrom');
    return {
      ...(service as object),
      ...(isMap(files)
        ? {
            files: await mapEntries(files, (source, path) =>
              packFile(source, `services.${name}.files.${path}`),
            ),
          }
        : {}),
      ...(Array.isArray(sets)
        ? { envFrom: await Promise.all(sets.map((set) => packSet(set, `services.${name}.envFrom`))) }
        : {}),
    };
  });
  return { services: packed, secrets: [...secrets.values()] };
}

async function mapEntries(
  map: unknown,
  convert: (value: unknown, key: string) => Promise<unknown>,
): Promise<Record<string, unknown>> {
  const converted: Record<string, unknown> = {};
  for (const [key, value] of entriesOf(map)) converted[key] = await convert(value, key);
  return converted;
}
