/** Bundles the dashboard's page. */
import { readFileSync } from 'node:fs';
import { builtinModules } from 'node:module';
import { join } from 'node:path';
import { build } from 'rolldown';
import { ROOT } from './packages.ts';

export interface Page {
  /** The text of each file, by its name. */
  readonly assets: Readonly<Record<string, string>>;
  /** The files that the script was made from. */
  readonly moduleIds: readonly string[];
}

const PAGE = 'packages/dashboard/src/page';
/** Later rules override earlier ones. */
const STYLES = [
  'node_modules/uplot/dist/uPlot.min.css',
  ...['frame', 'parts', 'views', 'narrow'].map((name) => `${PAGE}/styles/${name}.css`),
];

export async function bundlePage(): Promise<Page> {
  const { output } = await build({
    cwd: ROOT,
    input: `${PAGE}/main.tsx`,
    platform: 'browser',
    transform: { target: 'es2022' },
    // The page imports pure functions from entry points that also have code for Node, which is then left out.
    external: [/^node:/, ...builtinModules],
    treeshake: { moduleSideEffects: false },
    output: { minify: true, comments: false, codeSplitting: false },
    write: false,
  });
  const [{ code, moduleIds, imports }] = output;
  if (imports.length > 0) throw new Error(`the dashboard's page uses code that needs ${imports.join(', ')}`);
  const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8');
  const assets = {
    'main.js': code,
    'style.css': STYLES.map(read).join('\n'),
    'index.html': read(`${PAGE}/index.html`),
    'icon.svg': read(`${PAGE}/icon.svg`),
  };
  return { assets, moduleIds };
}
