/** Runs `holdfast session check` on a conforming service, and on services that each break one rule. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { describe, test } from 'node:test';
import type { RuleVerdict } from '../src/check/check-instance.ts';
import { program } from '@holdfast/testing/programs';
import { service, startTarget } from './support/start-target.ts';

interface Checked {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

function check(...args: readonly string[]): Promise<Checked> {
  return new Promise((resolve) => {
    const child = execFile(process.execPath, [program, 'session', 'check', ...args], (_, stdout, stderr) =>
      resolve({ code: child.exitCode ?? -1, stdout, stderr }),
    );
  });
}

/** Returns the ids of the rules that a service breaks. */
async function brokenBy(name: string): Promise<string[]> {
  await using target = await startTarget(service(name));
  const { url, http, tokenFile } = target;
  const users = ['--users', http, '--write', 'POST /append?n=1'];
  const { code, stdout, stderr } = await check(
    url,
    '--token-file',
    tokenFile,
    ...users,
    '--value',
    '[1]',
    '--json',
  );
  assert.notEqual(stdout, '', stderr);
  const verdicts = JSON.parse(stdout) as RuleVerdict[];
  assert.ok(verdicts.every(({ result }) => result !== 'skipped'));
  const broken = verdicts.filter(({ result }) => result === 'broken');
  assert.equal(code, broken.length === 0 ? 0 : 1);
  return broken.map(({ id, found }) => `${id}: ${found}`);
}

// These run concurrently, because each mostly waits to see that something does not happen.
describe('holdfast session check', { concurrency: true }, () => {
  test('a conforming service passes the check', async () => {
    assert.deepEqual(await brokenBy('notes'), []);
  });

  test('a service that acknowledges a write before replicating it is caught', async () => {
    assert.match((await brokenBy('early-notes')).join(), /acknowledged: the backup owner/);
  });

  test('a service that keeps serving exported slots is caught', async () => {
    assert.match((await brokenBy('unfenced-notes')).join(), /frozen-requests: the slot is frozen/);
  });

  test('the check says what it lacks: an address, a token, an instance that is not in use', async () => {
    await using target = await startTarget(service('notes'));
    const lacks = async (args: readonly string[], code: number, words: RegExp): Promise<void> => {
      const found = await check(...args);
      assert.match(found.stderr, words);
      assert.equal(found.code, code, args.join(' '));
    };
    await lacks(['7071'], 2, /must be like http:/);
    await lacks([target.url], 2, /--token-file/);
    const without = await check(target.url, '--token-file', target.tokenFile);
    assert.equal(without.code, 0, without.stdout);
    assert.match(without.stdout, /not checked: name --users and --write/);
    await lacks([target.url, '--token-file', target.tokenFile], 2, /already has a table/);
  });
});
