/**
 * Packs the files that `files` and `envFrom` name into Secrets, since any of them may hold a password. Each Secret is immutable and
 * named by its content, so a changed file is a changed spec, and a rollback finds the old one.
 */
import { resolve } from 'node:path';
import { readEnvFile, readNamedFile } from '@holdfast/spec/parse';
import type { AppSpec, ServiceSpec } from '@holdfast/spec';
import { digest, manifest, type Manifest } from '../../platform/objects/manifest.ts';
import { labelsOf } from '../../platform/objects/names.ts';
import type { AppRef } from '../app-access.ts';

export const UPLOADS_PART = 'uploaded-files';
const KEY = 'content';

type FileSource = NonNullable<ServiceSpec['files']>[string];
type VariableSet = NonNullable<ServiceSpec['envFrom']>[number];

export interface PackedServices {
  /** The spec's `services`, with a reference to a Secret in place of each file. */
  readonly services: AppSpec['services'];
  readonly secrets: readonly Manifest[];
}

/** @throws UserError for a file that is missing, too large or invalid */
export async function packServiceFiles(
  ref: AppRef,
  services: AppSpec['services'],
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
  const packFile = async (source: FileSource, where: string): Promise<FileSource> => {
    if (source.file === undefined) return source;
    const content = await readNamedFile(resolve(folder, source.file), where);
    return { secret: upload({ [KEY]: content }), key: KEY };
  };
  const packSet = async (source: VariableSet, where: string): Promise<VariableSet> => {
    if (source.file === undefined) return source;
    return { secret: upload(await readEnvFile(resolve(folder, source.file), where)) };
  };
  const packed = await mapEntries(services, async (service, name) => {
    const { files, envFrom } = service;
    const result = { ...service };
    if (files !== undefined)
      result.files = await mapEntries(files, (source, path) =>
        packFile(source, `services.${name}.files.${path}`),
      );
    if (envFrom !== undefined)
      result.envFrom = await Promise.all(envFrom.map((set) => packSet(set, `services.${name}.envFrom`)));
    return result;
  });
  return { services: packed, secrets: [...secrets.values()] };
}

async function mapEntries<Value>(
  map: Readonly<Record<string, Value>>,
  convert: (value: Value, key: string) => Promise<Value>,
): Promise<Record<string, Value>> {
  const converted: Record<string, Value> = {};
  for (const [key, value] of Object.entries(map)) converted[key] = await convert(value, key);
  return converted;
}
