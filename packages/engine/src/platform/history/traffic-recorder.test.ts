import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { TrafficCounters } from '@holdfast/router/runtime';
import { HISTORY_SPAN, SAMPLE_INTERVAL } from '../history.ts';
import { mergeTraffic } from './merge-traffic.ts';
import { TrafficRecorder, type Traffic } from './traffic-recorder.ts';

const at = (sample: number): number => 1_800_000_000_000 + sample * SAMPLE_INTERVAL;

function counters(responses: number, errors = 0, worker = '1'): TrafficCounters {
  return { worker, services: new Map([['web', { responses, errors, rejected: 0, pages: 0, latency: 7 }]]) };
}

test('rates follow from the differences, and there is no latency without requests', () => {
  const recorder = new TrafficRecorder();
  recorder.record(at(0), counters(1_000, 5));
  assert.deepEqual(recorder.traffic(at(0)), { times: [], traffic: [] });
  recorder.record(at(1), counters(1_100, 6));
  recorder.record(at(2), counters(1_100, 6));
  assert.deepEqual(recorder.traffic(at(2)), {
    times: [at(1), at(2)],
    traffic: [{ service: 'web', requests: [10, 0], errors: [0.1, 0], latency: [7, null] }],
  });
});

test('a new worker counts from zero, even if it has overtaken the old one', () => {
  const recorder = new TrafficRecorder();
  for (const [index, one] of [counters(500), counters(20, 0, '2'), counters(50, 0, '3')].entries())
    recorder.record(at(index), one);
  assert.deepEqual(recorder.traffic(at(2)).traffic[0]?.requests, [2, 5]);
});

test('missed readings leave a gap instead of a spike', () => {
  const recorder = new TrafficRecorder();
  for (const sample of [0, 1, 3, 4]) recorder.record(at(sample), counters(sample * 10));
  assert.deepEqual(recorder.traffic(at(4)).traffic[0]?.requests, [1, null, null, 1]);
});

test('only the last hour is kept, and a removed service is forgotten with it', () => {
  const recorder = new TrafficRecorder();
  const other = {
    worker: '1',
    services: new Map([['api', { responses: 0, errors: 0, rejected: 0, pages: 0, latency: 0, sessions: 3 }]]),
  };
  for (let sample = 0; sample <= 400; sample += 1)
    recorder.record(at(sample), sample < 10 ? counters(0) : other);
  const { times, traffic } = recorder.traffic(at(400));
  assert.deepEqual([times.length, times.at(-1)], [HISTORY_SPAN / SAMPLE_INTERVAL, at(400)]);
  assert.deepEqual(
    traffic.map(({ service, sessions }) => [service, sessions?.[0]]),
    [['api', 3]],
  );
  assert.deepEqual(recorder.traffic(at(400) + HISTORY_SPAN).times, []);
});

test('whatever the clock and the counters do, times are successive and no rate is negative', async () => {
  const reading = fc.tuple(fc.integer({ min: -15_000, max: 25_000 }), fc.nat(1_000), fc.nat(10));
  const property = fc.property(fc.array(reading, { minLength: 30 }), (readings) => {
    const recorder = new TrafficRecorder();
    let now = at(0);
    for (const [step, responses, errors] of readings)
      recorder.record((now += step), counters(responses, errors));
    const { times, traffic } = recorder.traffic(now);
    assert.ok(times.every((time, index) => time === (times[0] ?? 0) + index * SAMPLE_INTERVAL));
    for (const { requests, errors } of traffic) {
      assert.equal(requests.length, times.length);
      assert.ok([...requests, ...errors].every((rate) => rate === null || (rate >= 0 && rate < Infinity)));
    }
  });
  await fc.assert(property, { seed: 1 });
});

function router(first: number, requests: readonly number[], latency: number, sessions: number): Traffic {
  const all = (value: number): number[] => requests.map(() => value);
  return {
    times: requests.map((_, index) => at(first + index)),
    traffic: [{ service: 'web', requests, errors: all(1), latency: all(latency), sessions: all(sessions) }],
  };
}

test('the rates of routers add up, their latencies are weighted, and their shared sessions count once', () => {
  assert.deepEqual(
    mergeTraffic([router(0, [3, 3], 10, 5), router(1, [1], 50, 6), { times: [], traffic: [] }]),
    {
      times: [at(0), at(1)],
      traffic: [{ service: 'web', requests: [3, 4], errors: [1, 2], latency: [10, 20], sessions: [5, 6] }],
    },
  );
});

test('the newest sample waits for a router that is about to take it, but not for one that has stopped', () => {
  assert.deepEqual(mergeTraffic([router(0, [1, 1], 1, 1), router(0, [1], 1, 1)]).traffic[0]?.requests, [2]);
  assert.deepEqual(
    mergeTraffic([router(0, [1, 1, 1], 1, 1), router(0, [1], 1, 1)]).traffic[0]?.requests,
    [2, 1, 1],
  );
});
