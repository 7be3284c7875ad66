/** Calls over a connection that breaks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UserError } from '@holdfast/base';
import { client } from '@holdfast/base/calls';
import { encode } from '@holdfast/base/testing';
import { CALL_TOKEN, callsApi } from './calls-api.ts';
import { resending, type Send } from './remote-calls.ts';

interface Counter {
  add(number: number): Promise<number>;
  refuse(): Promise<void>;
}

/** @param send gets each request on its way */
function counter(around: (send: Send) => Send = (send) => send): Counter {
  let sum = 0;
  const calls: Counter = {
    add: (number) => Promise.resolve((sum += number)),
    refuse: () => Promise.reject(new UserError('not this one')),
  };
  const api = callsApi(calls, { token: 'secret', heard: () => undefined });
  const send: Send = async (path, body) => {
    const answer = await api.request(path, { method: 'POST', body, headers: { [CALL_TOKEN]: 'secret' } });
    return { status: answer.status, body: await answer.text() };
  };
  return client<Counter>(resending(around(send)));
}

test('a call whose response is lost is executed once', async () => {
  let lost = 0;
  const calls = counter((send) => async (path, body) => {
    const answer = await send(path, body);
    if ((lost += 1) === 1) throw new Error('the connection was closed');
    return answer;
  });
  assert.equal(await calls.add(2), 2);
  assert.equal(await calls.add(3), 5);
});

test('an error reaches the caller with the same type', async () => {
  await assert.rejects(
    counter().refuse(),
    (error) => error instanceof UserError && error.message === 'not this one',
  );
});

test('a call without the token, or to an unknown method, is refused', async () => {
  const heard: number[] = [];
  const api = callsApi({ add: () => 1 }, { token: 'secret', heard: () => heard.push(1) });
  const call = async (token: string, name: string): Promise<Response> =>
    api.request('/calls/1', {
      method: 'POST',
      body: encode(['call', name, []]),
      headers: { [CALL_TOKEN]: token },
    });
  assert.equal((await call('wrong', 'add')).status, 401);
  assert.deepEqual(heard, []);
  assert.match(await (await call('secret', 'constructor')).text(), /there is no method constructor/);
});
