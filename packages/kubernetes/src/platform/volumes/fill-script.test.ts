import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { promisify } from 'node:util';
import { FILL_SCRIPT } from './fill-script.ts';

const FILES = ['.hidden', 'a b/deep/file', 'index.html'];
const STAGED = '.holdfast-import-image';
const asRoot = { skip: process.getuid?.() !== 0 };

interface Folders {
  readonly image: string;
  readonly volume: string;
}

function write(folder: string, ...files: string[]): void {
  for (const file of files) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), file);
  }
}

function folders(t: TestContext): Folders {
  const root = mkdtempSync(join(tmpdir(), 'fill-'));
  t.after(() => rmSync(root, { recursive: true }));
  chmodSync(root, 0o755);
  const image = join(root, 'image');
  const volume = join(root, 'volume');
  write(image, ...FILES);
  mkdirSync(join(volume, 'lost+found'), { recursive: true });
  return { image, volume };
}

function filesIn(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => statSync(join(folder, name)).isFile())
    .toSorted();
}

/** No program is in PATH, as in an image without a shell. `before` may replace one with a function. */
async function fill(
  { image, volume }: Folders,
  { pod = 'a', before = '', uid = process.getuid?.() } = {},
): Promise<void> {
  const script = `hostname() { echo ${pod}; }\n${before}\n${FILL_SCRIPT}`;
  await promisify(execFile)('/bin/busybox', ['sh', '-c', script, 'fill', image, volume], {
    env: { PATH: '/none' },
    uid,
  });
}

test("pods that start at once give a new volume the image's files, and leave nothing else", async (t) => {
  const own = folders(t);
  await Promise.all(['a', 'b', 'c', 'd'].map((pod) => fill(own, { pod })));
  assert.deepEqual(filesIn(own.volume), FILES);
});

test('a volume with data, a restore or an import in it is left alone', async (t) => {
  for (const file of ['upload', 'index.html', '.holdfast-restore-1/new', '.holdfast-import-x/new']) {
    const own = folders(t);
    write(own.volume, file);
    await fill(own);
    assert.deepEqual(filesIn(own.volume), [file]);
  }
});

test('another pod completes a copy that was killed at any step', async (t) => {
  for (let step = 1; step <= 6; step += 1) {
    const own = folders(t);
    const before = `steps=0; step() { steps=$((steps + 1)); [ $steps != ${step} ] || kill -9 $$; command "$@"; }
      mv() { step mv "$@"; }; sync() { step sync "$@"; }`;
    await assert.rejects(fill(own, { before }));
    await fill(own, { pod: 'b' });
    assert.deepEqual(filesIn(own.volume), FILES, `step ${step}`);
  }
});

test('a killed copy is dropped once data has arrived', async (t) => {
  const own = folders(t);
  write(own.volume, `${STAGED}/names/index.html`, `${STAGED}/files/index.html`, 'restored');
  await fill(own);
  assert.deepEqual(filesIn(own.volume), ['restored']);
});

test('a copy that fails leaves the volume empty, and fails the pod', async (t) => {
  const own = folders(t);
  const before = 'cp() { command cp "$@"; echo "No space left on device"; false; }';
  await assert.rejects(fill(own, { before }), { stdout: /No space left[^]*raise its size/ });
  assert.deepEqual(filesIn(own.volume), []);
});

test("root keeps the owners, and the kubelet's group on the volume itself", asRoot, async (t) => {
  const own = folders(t);
  for (const path of [own.image, join(own.image, 'index.html')]) chownSync(path, 33, 33);
  chownSync(own.volume, 0, 10_001);
  chmodSync(own.volume, 0o2775);
  await fill(own);
  const root = statSync(own.volume);
  const file = statSync(join(own.volume, 'index.html'));
  assert.deepEqual(
    [root.uid, root.gid, root.mode & 0o7777, file.uid, file.gid],
    [33, 10_001, 0o2775, 33, 33],
  );
});

test('another user gets the files that it may read', asRoot, async (t) => {
  const own = folders(t);
  chmodSync(own.volume, 0o777);
  chmodSync(join(own.image, '.hidden'), 0o600);
  chmodSync(join(own.image, 'a b'), 0o555);
  await fill(own, { uid: 1_000 });
  assert.deepEqual(filesIn(own.volume), FILES.slice(1));
});
