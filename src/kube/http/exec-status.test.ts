import assert from 'node:assert/strict';
import { test } from 'node:test';
import { exitCodeIn } from './exec-status.ts';

function frame(first: number, text: string): Buffer {
  const { length } = text;
  const head = length < 126 ? [length] : [126, Math.floor(length / 256), length % 256];
  return Buffer.concat([Buffer.from([first, ...head]), Buffer.from(text)]);
}

const SUCCESS = '\x03{"status":"Success"}';
const failure = (more: object): Buffer =>
  frame(0x82, `\x03${JSON.stringify({ status: 'Failure', message: 'long'.repeat(80), ...more })}`);
const codeOf = (...frames: Buffer[]): number | undefined => exitCodeIn(Buffer.concat(frames));

test('the exit code is found among output, pings and the close frame, even when fragmented', () => {
  assert.equal(
    codeOf(frame(0x82, '\x01hello'), frame(0x89, ''), frame(0x82, SUCCESS), frame(0x88, '\x03x')),
    0,
  );
  assert.equal(codeOf(frame(0x02, SUCCESS.slice(0, 5)), frame(0x80, SUCCESS.slice(5))), 0);
  assert.equal(codeOf(failure({ details: { causes: [{ reason: 'ExitCode', message: '127' }] } })), 127);
});

test('a command that did not start, or whose status never arrived, has no exit code', () => {
  assert.equal(codeOf(failure({ reason: 'InternalError' })), undefined);
  assert.equal(codeOf(frame(0x82, SUCCESS).subarray(0, 9)), undefined);
  assert.equal(codeOf(), undefined);
});
