import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { inSoak } from '@holdfast/testing/soak';
import { parseApp } from '../parse.ts';
import { kubernetesSchedule } from './schedule-syntax.ts';
import { nextTick } from './ticks.ts';

function parse(job: object): unknown {
  const report = { service: 'web', command: 'x', schedule: '@daily', ...job };
  return parseApp(JSON.stringify({ name: 'a', services: { web: { run: 'x' } }, jobs: { report } }), 'f').jobs;
}

function ticks(schedule: string, timeZone: string, after: string, count: number): string[] {
  let at = Date.parse(after);
  return Array.from({ length: count }, () =>
    new Date((at = nextTick({ schedule, timeZone }, at))).toISOString().slice(5, 16),
  );
}

test('a daily job keeps its local time across daylight saving', () => {
  assert.deepEqual(ticks('0 6 * * *', 'Europe/Berlin', '2027-03-27T00:00Z', 2), [
    '03-27T05:00',
    '03-28T04:00',
  ]);
  assert.deepEqual(ticks('0 6 * * *', 'America/New_York', '2027-11-06T00:00Z', 2), [
    '11-06T10:00',
    '11-07T11:00',
  ]);
});

test('an interval continues through the hour that is repeated', () => {
  const expected = ['10-31T00:30', '10-31T01:30', '10-31T02:30'];
  assert.deepEqual(ticks('30 * * * *', 'Europe/Berlin', '2027-10-31T00:00Z', 3), expected);
});

test('a day of the month and a day of the week are alternatives', () => {
  assert.deepEqual(ticks('0 0 1,30 * MON', 'UTC', '2027-02-20T00:00Z', 3), [
    '02-22T00:00',
    '03-01T00:00',
    '03-08T00:00',
  ]);
  assert.deepEqual(ticks('0 0 1,31 * *', 'UTC', '2027-02-02T00:00Z', 2), ['03-01T00:00', '03-31T00:00']);
});

test('the next tick is the first minute at which the local clock matches', async () => {
  const changes = fc.constantFrom(
    ['Europe/Berlin', '2027-03-28T01:00Z'],
    ['Europe/Berlin', '2027-10-31T01:00Z'],
    ['America/Santiago', '2027-04-04T03:00Z'],
    ['Australia/Lord_Howe', '2027-10-02T15:30Z'],
  );
  const minutes = fc.integer({ min: 0, max: 59 });
  const hours = fc.integer({ min: 2, max: 4 });
  await fc.assert(
    fc.property(
      changes,
      minutes,
      hours,
      fc.integer({ min: -180, max: 60 }),
      ([timeZone, change], minute, step, shift) => {
        const after = Date.parse(change) + shift * 60_000;
        const clock = new Intl.DateTimeFormat('en-GB', { timeZone, timeStyle: 'short' });
        const matches = ([hour = 0, shown]: readonly number[]): boolean =>
          hour % step === 0 && shown === minute;
        let expected = after + 60_000;
        while (!matches(clock.format(expected).split(':').map(Number))) expected += 60_000;
        assert.equal(nextTick({ schedule: `${minute} */${step} * * *`, timeZone }, after), expected);
      },
    ),
    { numRuns: inSoak(2_000, 40) },
  );
});

test("a crontab's schedule is rewritten only where Kubernetes would read it differently", () => {
  for (const [schedule = '', rewritten = schedule] of [
    ['@hourly'],
    ['@midnight'],
    ['*/5 0-6/2,12 1 JAN-mar mon-fri'],
    ['*/1 * */2 * 0'],
    ['0 0 */1 * 1', '0 0 * * 1'],
    ['0 9 * * FRI-SUN', '0 9 * * 5,6,0'],
    ['0 9 * * 7', '0 9 * * 0'],
    ['0 9 * * 1-7/2', '0 9 * * 1,3,5,0'],
    ['5/10\t06 \t* * *', '5-59/10 06 * * *'],
  ]) {
    assert.ok(parse({ schedule }));
    assert.equal(kubernetesSchedule(schedule), rewritten);
  }
  assert.deepEqual(ticks('0\t9 */1 * SAT-SUN', 'UTC', '2027-03-01T00:00Z', 3), [
    '03-06T09:00',
    '03-07T09:00',
    '03-13T09:00',
  ]);
});

test('a schedule that is refused has its field named', () => {
  for (const [cause, ...schedules] of [
    ['with five fields', '@reboot', '@every 1h', '* * * * * *'],
    ['whose minute', '60 * * * *', '*/90 * * * *'],
    ['whose hour', '0 22-6 * * *'],
    ['whose day of the month', '0 0 L * *', '0 0 ? * *', '0 0 *,1 * 1'],
    ['whose month', '0 0 1 0 *'],
    ['whose day of the week', '0 0 * * 1#2', '0 0 * * +1', '0 0 * * 8'],
    ['whose day exists', '0 0 30 2 *'],
  ])
    for (const schedule of schedules)
      assert.throws(
        () => parse({ schedule }),
        new RegExp(`jobs.report.schedule: expected a cron schedule ${cause}`),
        schedule,
      );
});

test('a time zone is named as in the tz database', () => {
  for (const timeZone of ['Asia/Kolkata', 'Europe/Kyiv', 'Etc/UTC']) assert.ok(parse({ timeZone }));
  for (const timeZone of ['PST', 'EUROPE/BERLIN', 'Mars/Olympus', '+02:00'])
    assert.throws(() => parse({ timeZone }), /timeZone: expected a time zone/, timeZone);
});

test('a fixed time that daylight saving skips or repeats is refused', () => {
  const timeZone = 'Europe/Berlin';
  assert.throws(() => parse({ timeZone, schedule: '30 2 * * *' }), /skips or repeats 2027-03-28 02:30/);
  assert.throws(() => parse({ timeZone: 'America/New_York', schedule: '0 1 * * 0' }), /2027-11-07 01:00/);
  for (const schedule of ['0 3 * * *', '59 1 * * *', '30 2 * * 1-5', '30 2 1 * *', '0 */2 * * *'])
    assert.ok(parse({ timeZone, schedule }), schedule);
});

test('a job names an existing service', () => {
  assert.throws(
    () => parse({ service: 'wep' }),
    /jobs.report.service: there is no service "wep"; did you mean "web"/,
  );
});
