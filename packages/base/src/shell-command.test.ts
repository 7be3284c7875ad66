import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { containerCommand, shellCommand, shellWord } from './shell-command.ts';

test('a simple command replaces the shell, even with variables before it', async (t) => {
  for (const run of [
    'sleep 20',
    'GREETING="a b" sleep 20',
    'exec sleep 20',
    'A="a b" exec sleep 20',
    'sleep 20\n',
  ]) {
    const { program, args } = shellCommand(run);
    const child = spawn(program, args);
    t.after(() => child.kill('SIGKILL'));
    await once(child, 'spawn');
    const name = (): string => readFileSync(`/proc/${child.pid}/comm`, 'utf8').trim();
    for (let tries = 0; name() !== 'sleep' && tries < 10_000; tries++) await new Promise(setImmediate);
    assert.equal(name(), 'sleep');
  }
});

test('a shell that stays lets its command finish before it exits on SIGTERM', async () => {
  const { program, args } = shellCommand(
    'cd / && sh -c \'trap "sleep 0.3; echo finished; exit 0" TERM; echo up; sleep 20 & wait\'',
  );
  const child = spawn(program, args, { detached: true });
  let output = '';
  child.stdout.on('data', (chunk: Buffer) => {
    output += chunk.toString();
    if (output === 'up\n' && child.pid !== undefined) process.kill(-child.pid, 'SIGTERM');
  });
  const [code] = (await once(child, 'exit')) as [number | null];
  assert.equal(code, 143);
  assert.match(output, /finished/);
});

test('variables before a command reach it, and appear in no process’s arguments', () => {
  const run = String.raw`A="a \"b\" $SECRET" B='c d' printenv A B`;
  const { program, args } = shellCommand(run);
  assert.match(args[1] ?? '', /B='c d' exec printenv/);
  const said = execFileSync(program, args, { encoding: 'utf8', env: { ...process.env, SECRET: 'x y' } });
  assert.equal(said, 'a "b" x y\nc d\n');
});

test("a container's shell passes the stop signal on, and waits for its command", async () => {
  for (const signal of ['SIGTERM', 'SIGUSR1'] as const) {
    const inner = `trap "sleep 0.2; echo finished; exit 0" ${signal.slice(3)}; echo up; sleep 20 & wait`;
    const [program = '', ...args] = containerCommand(`cd / && sh -c ${shellWord(inner)}`, signal);
    const child = spawn(program, args, { detached: true });
    let output = '';
    child.stdout.on('data', (chunk: Buffer) => {
      output += chunk.toString();
      if (output === 'up\n') child.kill(signal);
    });
    await once(child, 'exit');
    assert.equal(output, 'up\nfinished\n');
  }
  const [program = '', ...args] = containerCommand('true && exit 7 # a comment');
  assert.equal(spawnSync(program, args).status, 7);
});

test('a quoted word reaches the program unchanged', async () => {
  const words = await fc.sample(fc.string(), { numRuns: 200 });
  const printed = execFileSync('/bin/sh', ['-c', `printf '%s\\0' ${words.map(shellWord).join(' ')}`], {
    encoding: 'utf8',
  });
  assert.deepEqual(printed.split('\0').slice(0, -1), words);
});
