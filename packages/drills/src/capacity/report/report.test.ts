/** The answer in its three forms. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { leftOutText } from '../../load/scenario/left-out.ts';
import type { Measurement, TrialResult } from '../measure-capacity.ts';
import { parseScenario } from '../../load/scenario/parse-scenario.ts';
import { htmlReport } from './html-report.ts';
import { jsonReport } from './json-report.ts';
import { textReport } from './text-report.ts';
import { rounded } from './sentence.ts';

const scenario = parseScenario('steps: [{ path: / }]', '<b>mine</b>.yaml');

function tried(users: number, latency: number): TrialResult {
  const load = { processes: 1, cpu: 0.1, busiest: 0.1, delay: 1.2 };
  const stage = { users, offered: users / 5, served: users / 5, errors: 0, failures: {}, latency, median: 5 };
  const busiest = { ran: 0.5, waited: 0 };
  const shop = { name: '<i>shop', cpu: 0.5, wanted: 0.5, busiest, memory: 90e6, written: 0 };
  return {
    stage: { ...stage, isCutShort: false, load, histogram: 'HISTOGRAM' },
    machine: { processors: 2, busy: 1.1, parts: [shop] },
    isMet: latency <= 200,
    phase: 'search',
  };
}

const measured: Measurement = {
  users: 4812,
  low: 4490,
  high: 5020,
  isAtLeast: false,
  limit: { kind: 'redo-log', waiting: 12, commits: 400 },
  tried: [tried(2000, 20), tried(4800, 150), tried(4850, 180), tried(6000, 900)],
};
const report = { measured, scenario, subject: 'One MariaDB' };
const SENTENCE =
  "One MariaDB serves 4,800 users (4,500 to 5,000) with 99 % of responses within 200 ms; the redo log's fsync is the limit.";

test('the result is a sentence, with the knee and the resource use below it', () => {
  const text = textReport(report);
  assert.equal(text.split('\n')[0], SENTENCE);
  assert.match(text, / {3}2,000 {2}██ +│ 20 ms\n {3}4,800 {2}█+ +│ 150 ms\n {3}6,000 {2}█{24}│█{24} 900 ms/);
  assert.match(text, /with 4,850 users:\n {2}<i>shop +50 % of a CPU, 90 MB/);
  assert.match(text, /^First: 12 connections are waiting for commits/m);
});

test('machine-readable output has numbers and an identifier for the limit', () => {
  const { users, low, high, limit, sentence } = jsonReport(report) as Record<string, unknown>;
  assert.deepEqual([users, low, high, limit, sentence], [4812, 4490, 5020, 'redo-log', SENTENCE]);
  assert.doesNotMatch(JSON.stringify(jsonReport(report)), /HISTOGRAM/);
});

test('every form of the report says what was left out of a recording', () => {
  const recording = { total: 9, used: 2, leftOut: { cache: 7 }, hosts: ['shop.example'], otherHosts: [] };
  const recorded = { ...report, scenario: { ...scenario, recording, note: leftOutText(recording) } };
  for (const text of [textReport(recorded), htmlReport(recorded)])
    assert.match(text, /Left out 7 of 9 recorded requests:\n {2}7 served from the browser's cache/);
  assert.deepEqual((jsonReport(recorded) as Record<string, unknown>)['recording'], recording);
});

test('user text is escaped in the HTML report', () => {
  const page = htmlReport(report);
  assert.match(page, /&lt;b&gt;mine&lt;\/b&gt;\.yaml/);
  assert.match(page, /&lt;i&gt;shop/);
  assert.doesNotMatch(page, /<b>mine|<i>shop/);
  assert.equal(page.match(/<circle/g)?.length, 3, 'trials with nearly as many users are one point');
});

test('a number has no more precision than was measured', () => {
  assert.deepEqual(
    [7, 48, 94, 517, 4812, 10_553, 123_456].map(rounded),
    [7, 48, 94, 520, 4800, 10_600, 123_000],
  );
});
