/**
 * Compiles Holdfast and the services of the fixtures into few files, laid out as in a package. A test run starts a
 * thousand processes, and each of them finds and loads hundreds of modules otherwise.
 */
import {
  chmodSync,
  cpSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { build, type BuildOptions, type Plugin } from 'esbuild';
import { loadAssets } from '../../src/dashboard/assets.ts';

/** The files that the program looks up relative to itself. */
const BESIDE = ['bin/holdfast.js', 'bin/older-node.cjs', 'package.json', 'charts'];
/** Bundled CommonJS packages call `require`, which an ES module lacks. */
const REQUIRE = `import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);`;

/**
 * Named imports of `node:http` make Node load its WebSocket implementation too, which takes longer than everything
 * else.
 */
const plainHttp: Plugin = {
  name: 'plain-http',
  setup(building) {
    building.onResolve({ filter: /^(node:)?http$/, namespace: 'file' }, ({ kind }) =>
      kind === 'import-statement' ? { path: 'http', namespace: 'plain-http' } : undefined,
    );
    building.onLoad({ filter: /./, namespace: 'plain-http' }, () => ({
      contents: `module.exports = process.getBuiltinModule('node:http');`,
    }));
  },
};

/** @returns the folder, for HOLDFAST_TEST_COMPILED; always the same one, so that compiled code is found again */
export async function compile(root: string): Promise<string> {
  const caches = join(root, 'node_modules', '.cache');
  const folder = join(caches, 'holdfast-tests');
  mkdirSync(caches, { recursive: true });
  const next = mkdtempSync(join(caches, 'holdfast-tests-'));
  try {
    // Some tests run as another user.
    chmodSync(next, 0o755);
    for (const file of BESIDE) cpSync(join(root, file), join(next, file), { recursive: true });
    const common: BuildOptions = {
      bundle: true,
      platform: 'node',
      format: 'esm',
      target: 'node24',
      logLevel: 'error',
      banner: { js: REQUIRE },
      plugins: [plainHttp],
      external: ['esbuild'],
    };
    // The bundle must be two folders deep, because it finds files by the same relative paths as its sources.
    const entryPoints = { main: join(root, 'src/main.ts') };
    await build({ ...common, entryPoints, splitting: true, outdir: join(next, 'dist/program') });
    writeFileSync(join(next, 'dist/main.js'), "import './program/main.js';\n");
    writeFileSync(join(next, 'dist/program/assets.json'), JSON.stringify(await loadAssets()));
    const fixtures = globSync('test/{session/,}fixtures/*.ts', { cwd: root });
    await build({ ...common, entryPoints: fixtures, absWorkingDir: root, outbase: '.', outdir: next });
    rmSync(folder, { recursive: true, force: true });
    renameSync(next, folder);
  } finally {
    rmSync(next, { recursive: true, force: true });
  }
  return folder;
}
