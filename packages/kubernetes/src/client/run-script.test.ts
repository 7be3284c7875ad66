import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { written } from '@holdfast/kube/testing';
import { runScript, type ExecScript } from './run-script.ts';

/** Runs the script in a real shell, and delivers its output in pieces. As Kubernetes does, it reports success after a loss. */
async function run(script: string, input: Uint8Array, piece: number, lost = 0) {
  const exec: ExecScript = async (whole, streams) => {
    const result = spawnSync('sh', ['-c', whole], { input });
    const outputs = { stdout: result.stdout.subarray(0, result.stdout.length - lost), stderr: result.stderr };
    for (const name of ['stdout', 'stderr'] as const)
      for (let at = 0; at < outputs[name].length; at += piece)
        await written(streams[name], outputs[name].subarray(at, at + piece));
    return 0;
  };
  const stdout = new PassThrough();
  const stderr = new PassThrough();
  const out = buffer(stdout);
  const errors = buffer(stderr);
  const code = await runScript(exec, { script }, { stdout, stderr });
  stdout.end();
  stderr.end();
  return { code, stdout: await out, stderr: String(await errors) };
}

const bytes = fc
  .array(fc.constantFrom(0, 0x1e, 0x30, 0x0a, 0xff), { maxLength: 90 })
  .map((all) => Buffer.from(all));
const piece = fc.integer({ min: 1, max: 100 });

test('any output arrives unchanged, with the exit code', async () =>
  await fc.assert(
    fc.property(bytes, piece, fc.nat(255), async (input, size, code) => {
      const result = await run(`cat; echo said >&2; (exit ${code})`, input, size);
      assert.deepEqual(result, { code, stdout: input, stderr: 'said\n' });
    }),
    { seed: 1, numRuns: 40 },
  ));

test('an output that has lost its end has no exit code', async () =>
  await fc.assert(
    fc.property(bytes, piece, fc.nat(), async (input, size, lost) => {
      assert.equal((await run('cat', input, size, 1 + (lost % (input.length + 20)))).code, undefined);
    }),
    { seed: 1, numRuns: 40 },
  ));
