/**
 * Bundles the program and the libraries for services into `dist/`. The package, the images, a clone and the tests all run
 * this bundle, in which a command loads only the functions that it uses, whichever entry point exports them.
 *
 * Processes keep running while a clone is rebuilt, and load chunks on demand. A chunk is therefore named after its content and
 * stays for a while, and every file is replaced in one step.
 */
import { randomUUID } from 'node:crypto';
import { globSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { build, type BuildOptions, type OutputChunk, type Plugin } from 'rolldown';
import { bundlePage } from './bundle-page.ts';
import { ROOT } from './packages.ts';
import { INPUTS_FILE, modifiedAt } from './update-bundle.ts';

const UNUSED_CHUNK_LIFETIME_MS = 7 * 24 * 3_600_000;

/** The entry points that services import, as `exports` in package.json names them. */
const LIBRARIES = {
  session: 'packages/sessions/src/index.ts',
  'express-session': 'packages/sessions/src/express-sessions.ts',
  ledger: 'packages/ledger/src/client/index.ts',
};

/** These change the bundle without being part of it. */
const SETTINGS = ['package-lock.json', 'scripts/bundle.ts', 'scripts/bundle-page.ts'];

/** An `import` of `node:http` makes Node load its WebSocket client too, which takes longer than everything else. */
const plainHttp: Plugin = {
  name: 'plain-http',
  resolveId: {
    filter: { id: /^(node:)?http$/ },
    handler: (_id, _importer, { kind }) => (kind === 'import-statement' ? '\0plain-http' : undefined),
  },
  load: {
    filter: { id: /^.plain-http$/ },
    handler: () => `module.exports = process.getBuiltinModule('node:http');`,
  },
};

const COMMON: BuildOptions = {
  cwd: ROOT,
  platform: 'node',
  transform: { target: 'node26' },
  write: false,
  // hdr-histogram-js looks for zlib with `eval`, and has a fallback.
  checks: { eval: false },
};

async function chunksOf(options: BuildOptions): Promise<OutputChunk[]> {
  const { output } = await build({ ...COMMON, ...options });
  return output.filter((file) => file.type === 'chunk');
}

function bundleProgram(): Promise<OutputChunk[]> {
  return chunksOf({
    input: { main: 'packages/cli/src/program.ts' },
    plugins: [plainHttp],
    output: {
      entryFileNames: 'program/main-[hash].js',
      chunkFileNames: 'program/[name]-[hash].js',
      // A process keeps the text of its code, at two bytes per character if a comment has one beyond Latin-1. Names stay,
      // for stack traces.
      comments: false,
      minify: { compress: false, mangle: false, codegen: { removeWhitespace: true } },
    },
  });
}

function bundleLibraries(): Promise<OutputChunk[]> {
  return chunksOf({
    input: LIBRARIES,
    external: ['express-session'],
    // Services may run on an older Node than Holdfast does.
    transform: { target: 'node22' },
    output: { entryFileNames: 'library/[name].js', chunkFileNames: 'library/shared-[hash].js' },
  });
}

/** The licenses of the bundled libraries require their notices to travel with the code. */
function licenses(inputs: readonly string[]): string {
  const folders = inputs.flatMap((path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? []);
  return [...new Set(folders)]
    .toSorted((a, b) => a.localeCompare(b))
    .map((folder) => {
      const read = (name: string): string => readFileSync(join(ROOT, folder, name), 'utf8');
      const { name, version, license } = JSON.parse(read('package.json')) as Record<string, string>;
      const notices = readdirSync(join(ROOT, folder)).filter((file) => /^(licen[cs]e|notice)/i.test(file));
      return [`=== ${name} ${version} (${license})\n`, ...notices.map(read)].join('\n');
    })
    .join('\n');
}

function replaceFile(file: string, text: string): void {
  const path = join(ROOT, file);
  const next = join(ROOT, 'dist', `.${randomUUID()}`);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(next, text);
  renameSync(next, path);
}

function removeUnusedChunks(): void {
  for (const file of globSync('dist/{program,library}/*', { cwd: ROOT })) {
    const age = Date.now() - (modifiedAt(file) ?? Date.now());
    if (age > UNUSED_CHUNK_LIFETIME_MS) rmSync(join(ROOT, file), { force: true });
  }
}

/** @returns the files that it has written, relative to the repository */
export async function bundle(): Promise<string[]> {
  // The times are read first, so that an edit during the build leads to another one. An entry point that only re-exports is
  // in no chunk, so all sources count.
  const sources = globSync(['packages/*/package.json', 'packages/*/{src,exports}/**/*.*'], {
    cwd: ROOT,
    exclude: ['**/*.test.ts', 'packages/testing/**'],
  });
  const times = Object.fromEntries([...SETTINGS, ...sources].map((file) => [file, modifiedAt(file)]));

  const [program, libraries, page] = await Promise.all([bundleProgram(), bundleLibraries(), bundlePage()]);
  const chunks = [...program, ...libraries];
  const modules = [...chunks, page].flatMap(({ moduleIds }) => moduleIds).map((path) => relative(ROOT, path));
  // The entry point comes after its chunks, and the record of the inputs last.
  const files = {
    ...Object.fromEntries(chunks.map(({ fileName, code }) => [`dist/${fileName}`, code])),
    'dist/LICENSES.txt': licenses(modules),
    'dist/dashboard.json': JSON.stringify(page.assets),
    'dist/main.js': `import './${program.find(({ isEntry }) => isEntry)?.fileName}';\n`,
    [INPUTS_FILE]: JSON.stringify(times),
  };
  for (const [file, text] of Object.entries(files)) replaceFile(file, text);
  removeUnusedChunks();
  return Object.keys(files);
}

if (import.meta.main) await bundle();
