// Bundles the program with its libraries, for the package, the images, the tests and the benchmarks. Node then reads a
// few files instead of hundreds, and never sees the unused parts of a library. Argument: the folder to write.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import * as esbuild from 'esbuild';
import { buildAssets } from '@holdfast/dashboard/testing';

const root = fileURLToPath(new URL('..', import.meta.url));

/** An `import` of `node:http` makes Node load its WebSocket client too, which takes longer than everything else. */
const plainHttp = {
  name: 'plain-http',
  setup(building) {
    building.onResolve({ filter: /^(node:)?http$/, namespace: 'file' }, ({ kind }) =>
      kind === 'import-statement' ? { path: 'http', namespace: 'plain-http' } : undefined,
    );
    building.onLoad({ filter: /./, namespace: 'plain-http' }, () => ({
      contents: `module.exports = require('node:http');`,
    }));
  },
};

/** @type {esbuild.BuildOptions} */
export const BUNDLE_OPTIONS = {
  absWorkingDir: root,
  bundle: true,
  platform: 'node',
  format: 'esm',
  target: 'node26',
  logLevel: 'error',
  // Bundled CommonJS packages call `require`, which an ES module lacks.
  banner: {
    js: `import { createRequire as requireFor } from 'node:module'; const require = requireFor(import.meta.url);`,
  },
  plugins: [plainHttp],
  external: ['esbuild'],
};

/** @param {string} dist */
export async function bundle(dist) {
  // The program finds the package's other files from two folders below its root, as `packages/base/src/own-program.ts` does.
  const outdir = join(dist, 'program');
  mkdirSync(outdir, { recursive: true });
  const { metafile } = await esbuild.build({
    ...BUNDLE_OPTIONS,
    entryPoints: ['packages/cli/src/program.ts'],
    splitting: true,
    // A process keeps the text of its code, at two bytes per character if a comment has one beyond Latin-1. Names stay,
    // for stack traces.
    minifyWhitespace: true,
    lineLimit: 200,
    legalComments: 'none',
    metafile: true,
    outdir,
  });
  writeFileSync(join(dist, 'main.js'), "import './program/main.js';\n");
  const assets = await buildAssets(join(root, 'packages/dashboard/src/page'), esbuild.build);
  writeFileSync(join(outdir, 'assets.json'), JSON.stringify(assets));
  writeFileSync(join(dist, 'LICENSES.txt'), licenses(Object.keys(metafile.inputs)));
}

/** The licenses of the bundled libraries require their notices to travel with the code. */
function licenses(inputs) {
  const folders = inputs.flatMap((path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? []);
  const ofPage = ['node_modules/preact', 'node_modules/uplot'];
  return [...new Set([...folders, ...ofPage])]
    .toSorted((a, b) => a.localeCompare(b))
    .map((folder) => {
      const read = (name) => readFileSync(join(root, folder, name), 'utf8');
      const { name, version, license } = JSON.parse(read('package.json'));
      const notices = readdirSync(join(root, folder)).filter((file) => /^(licen[cs]e|notice)/i.test(file));
      return [`=== ${name} ${version} (${license})\n`, ...notices.map(read)].join('\n');
    })
    .join('\n');
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await bundle(process.argv[2]);
