/** The page's files. A package has them prebuilt, and a checkout builds them when the dashboard starts. */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { buildAssets, type Assets } from './build-assets.ts';

export async function loadAssets(): Promise<Assets> {
  const sources = fileURLToPath(new URL('page', import.meta.url));
  if (!existsSync(sources))
    return JSON.parse(await readFile(new URL('assets.json', import.meta.url), 'utf8')) as Assets;
  const { build, stop } = await import('esbuild');
  return buildAssets(sources, build).finally(() => void stop());
}
