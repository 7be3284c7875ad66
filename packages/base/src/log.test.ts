import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { createLogger, logLineAsText } from './log.ts';

const POD = { KUBERNETES_SERVICE_HOST: '10.96.0.1' };
const TIME = '2026-01-02T03:04:05.000Z';

function logged(env: Record<string, string>, message = 'ready'): string[] {
  const lines: string[] = [];
  const stdout = { write: (text: string) => lines.push(text.slice(0, -1)) };
  const logger = createLogger({ env, stdout, now: () => new Date(TIME) });
  logger('agent')(message);
  logger()('disk full', 'error');
  return lines;
}

test('logs text on a machine and JSON in a pod, unless HOLDFAST_LOG_FORMAT says otherwise', () => {
  const text = [`${TIME} agent: ready`, `${TIME} disk full`];
  assert.deepEqual(logged({}), text);
  assert.deepEqual(logged({ ...POD, HOLDFAST_LOG_FORMAT: 'text' }), text);
  assert.deepEqual(
    logged(POD).map((line) => JSON.parse(line)),
    [
      { time: TIME, level: 'info', component: 'agent', msg: 'ready' },
      { time: TIME, level: 'error', msg: 'disk full' },
    ],
  );
});

test('drops records below HOLDFAST_LOG_LEVEL, and refuses an unknown level', () => {
  assert.deepEqual(logged({ HOLDFAST_LOG_LEVEL: 'warn' }), [`${TIME} disk full`]);
  assert.throws(
    () => logged({ HOLDFAST_LOG_LEVEL: 'loud' }),
    /HOLDFAST_LOG_LEVEL is "loud": expected one of/,
  );
});

test('any message stays on one JSON line, which converts back to the text form', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: 'binary' }), (message) => {
      const lines = logged(POD, message);
      assert.ok(lines.every((line) => !line.includes('\n')));
      assert.deepEqual(lines.map(logLineAsText), logged({}, message));
    }),
  );
});

test('lines of other programs are left alone', () => {
  for (const line of ['plain', `{"time":"${TIME}","level":"info","msg":"a","user":"b"}`])
    assert.equal(logLineAsText(line), line);
});
