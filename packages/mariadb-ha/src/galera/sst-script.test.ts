import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { SST_METHOD, writeSstScript } from './sst-script.ts';

test("a donor's script reads all that its server writes to it", async () => {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-sst-'));
  try {
    await writeSstScript(folder, undefined);
    // The writer gets SIGPIPE if the script exits early, because this is more than a pipe holds.
    const pipeline = 'set -o pipefail; head -c 1000000 /dev/zero | "$0" --role donor --bypass --gtid a:1';
    const script = join(folder, `wsrep_sst_${SST_METHOD}`);
    assert.equal((await promisify(execFile)('bash', ['-c', pipeline, script])).stdout, 'done a:1\n');
  } finally {
    await rm(folder, { recursive: true });
  }
});
