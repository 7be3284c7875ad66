/** Bundles the page. */
import { basename, join } from 'node:path';
import type { build } from 'esbuild';

/** The text of each file, by its name. */
export type Assets = Readonly<Record<string, string>>;

export async function buildAssets(sources: string, bundler: typeof build): Promise<Assets> {
  const { outputFiles } = await bundler({
    entryPoints: ['main.tsx', 'style.css', 'index.html', 'icon.svg'].map((name) => join(sources, name)),
    loader: { '.html': 'copy', '.svg': 'copy' },
    outdir: 'assets',
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2022',
    write: false,
  });
  return Object.fromEntries(outputFiles.map(({ path, text }) => [basename(path), text]));
}
