/** Writes a small Compose project into a temporary folder, and translates it. */
import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { parse, stringify } from 'yaml';
import { valueAt } from '@holdfast/base';
import { parseApp } from '@holdfast/spec/parse';
import { composeFile, type ComposeResult } from '../src/compose/compose-file.ts';
import type { ImageConfig } from '../src/compose/image-config.ts';
import { inspectCompose } from '../src/compose/inspect-compose.ts';
import { inspectFolder } from '../src/inspect-folder.ts';

export interface Outcome extends ComposeResult {
  /** Returns a part of the generated file, by its dotted path. */
  readonly at: (path: string) => unknown;
  readonly said: string;
}

/** Every password in these tests is hunter2. */
export async function translate(
  files: Readonly<Record<string, string | Buffer>>,
  images: Readonly<Record<string, ImageConfig>> = {},
): Promise<Outcome> {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-compose-'));
  try {
    for (const [name, text] of Object.entries(files)) {
      await mkdir(dirname(join(folder, name)), { recursive: true });
      await writeFile(join(folder, name), text);
    }
    const facts = { ...(await inspectFolder(folder)), folderName: 'shop' };
    const project = await inspectCompose(folder, facts.files, {
      shell: {},
      lookUpImage: async (image) => images[image] ?? 'unknown',
    });
    assert.ok(project);
    const result = composeFile(project, facts);
    parseApp(result.text, 'holdfast.yaml');
    assert.doesNotMatch(JSON.stringify(result), /hunter2|[\uE000-\uE0FF]/);
    const at = (path: string): unknown => valueAt(parse(result.text), ...path.split('.'));
    return { ...result, at, said: result.notes.join('\n') };
  } finally {
    await rm(folder, { recursive: true });
  }
}

export function project(services: object): Record<string, string> {
  return { 'compose.yaml': stringify({ services }) };
}

export function awaiting(service: string): object {
  return { depends_on: { [service]: { condition: 'service_healthy' } } };
}

export function secret(key: string): object {
  return { secret: 'shop-compose', key };
}

export const DB = {
  image: 'mariadb',
  environment: { MARIADB_DATABASE: 'shop', MARIADB_USER: 'ann', MARIADB_PASSWORD: 'hunter2' },
};
export const WEB = { image: 'a/web', ports: [80] };
export const BUILT = { build: '.', ports: ['3000:3000'] };
export const DOCKERFILE = { Dockerfile: 'FROM node\nCOPY . /app\n' };
export const FOR_A_MACHINE = { ...DOCKERFILE, 'server.js': '' };
