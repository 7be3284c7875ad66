/** The negative control of the life-cycle test: it must find the faults that Holdfast 0.3 is known to have. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { APPLICATIONS, type Application } from './applications.ts';
import type { EventName } from './events.ts';
import { live } from './life.ts';

const OTHER_VALUES = /\+ +token2: '[\da-f-]+',?\n- +token2: '[\da-f-]+'/;

const FAULTS: Record<string, [Partial<Application>, EventName[], finding: RegExp]> = {
  'a replica that computes other values in a migration': [
    { topology: 'replication' },
    ['release', 'switchover'],
    OTHER_VALUES,
  ],
  'a restore that computes other values than the migration did': [
    {},
    ['release', 'restore to a time'],
    OTHER_VALUES,
  ],
  'a controller that crashes after a restore with `migrations.run`': [
    { migrations: 'command' },
    ['restore to a time'],
    /--yes -> 0\n.*its controller is not running/,
  ],
  "a user's secret that is lost with the machine": [
    { volume: false },
    ['disaster'],
    /^disaster\n[^]*the secret "mail" has no "password"/m,
  ],
  'an empty database that starts beside its backup': [
    { volume: false, secrets: false },
    ['disaster'],
    /^disaster\n[^]*up --detach -> \d\n[^]*another installation/m,
  ],
};

for (const [fault, [features, events, finding]] of Object.entries(FAULTS))
  test(`the life-cycle test finds ${fault}`, async () => {
    const application = { ...(APPLICATIONS[0] ?? assert.fail()), ledger: false, job: false, ...features };
    await assert.rejects(live({ application, events, seed: 1, staysOld: true }), finding);
  });
