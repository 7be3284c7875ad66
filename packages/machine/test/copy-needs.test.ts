/** What `restore --into` says before it reads a backup. No server is started. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { AppFolder } from './app-folder.ts';

const SHOP = `name: shop
services:
  web:
    run: sleep 600
    env: { MAIL: { secret: mail, key: password }, PAY: { secret: pay, key: token } }
database: { topology: single }
backup: { to: 's3://backups/shop', endpoint: 'http://127.0.0.1:1', secret: s3 }
`;
const env = { AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: '' };
const RESTORE = ['restore', '--into', 'staging', '--yes'];

test('one error names all that a copy lacks, and its commands provide that', async () => {
  await using app = await AppFolder.create(SHOP, { env });
  const git = (...args: string[]): unknown =>
    execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.com', ...args], {
      cwd: app.path,
      stdio: 'pipe',
    });
  git('init');
  git('add', 'holdfast.yaml');
  git('commit', '--message=shop');

  const { code, stderr } = await app.run(RESTORE);
  assert.equal(code, 2, stderr);
  assert.ok(!existsSync(join(app.path, 'staging')));
  const commands = [...stderr.matchAll(/^ {4}(.+?)(?: +#.*)?$/gm)].map(([, command = '']) => command);
  assert.deepEqual(commands, [
    'git worktree add staging',
    'holdfast secret set mail password --app staging',
    'holdfast secret set pay token --app staging',
    'holdfast secret set s3 AWS_ACCESS_KEY_ID',
    'holdfast secret set s3 AWS_SECRET_ACCESS_KEY',
  ]);
  for (const [program, ...args] of commands.map((command) => command.split(' '))) {
    if (program === 'git') git(...args);
    else await app.pipe('value', args);
  }
  const next = await app.run(RESTORE);
  assert.equal(next.code, 1, next.stderr);
  assert.match(next.stderr, /s3:\/\/backups\/shop cannot be reached/);
});

test("the copy's own file decides what it needs, and a key is asked for with the rest", async () => {
  const recipient = 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p';
  const copy = SHOP.replace(/env: .*/, 'envFrom: [{ file: staging.env }]');
  await using app = await AppFolder.create(
    SHOP.replace(/backup: .*/, `backup: { to: ../archive, encrypt: [${recipient}] }`),
    {
      files: { 'staging/holdfast.yaml': copy },
    },
  );
  const { code, stderr } = await app.run(RESTORE);
  assert.equal(code, 2, stderr);
  assert.match(stderr, /staging\.env, which staging lacks[^]*Add --key FILE/);
  assert.doesNotMatch(stderr, /secret set/);
});
