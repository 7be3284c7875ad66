/** The page's files. A package has them prebuilt, and a checkout builds them when the dashboard starts. */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { OperationError } from '../base/errors.ts';

/** The text of each file, by its name. */
export type Assets = Readonly<Record<string, string>>;

export async function loadAssets(): Promise<Assets> {
  const sources = fileURLToPath(new URL('page', import.meta.url));
  if (existsSync(sources)) return buildAssets(sources);
  const prebuilt = new URL('assets.json', import.meta.url);
  if (!existsSync(prebuilt))
    throw new OperationError('this build of Holdfast has no dashboard; run it from the npm package');
  return JSON.parse(await readFile(prebuilt, 'utf8')) as Assets;
}

/** It needs the development dependencies. */
export async function buildAssets(sources: string): Promise<Assets> {
  const { build, stop } = await import('esbuild');
  const { outputFiles } = await build({
    entryPoints: ['main.tsx', 'style.css', 'index.html', 'icon.svg'].map((name) => join(sources, name)),
    loader: { '.html': 'copy', '.svg': 'copy' },
    outdir: 'assets',
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2022',
    write: false,
  });
  await stop();
  return Object.fromEntries(outputFiles.map(({ path, text }) => [basename(path), text]));
}
