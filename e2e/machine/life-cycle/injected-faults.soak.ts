/** The negative control of the life-cycle test: a life must fail if an event does harm that the model does not expect. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { program } from '@holdfast/testing/programs';
import { APPLICATIONS } from './applications.ts';
import { live } from './life.ts';

const FAULTS: Record<string, [line: string, finding: RegExp]> = {
  'a lost row': ["holdfast database shell -e 'DELETE FROM payments LIMIT 1'", /deep-equal[^]*\n- +id: /],
  'a lost file': ['rm "$(find .holdfast/volumes -type f | head -1)"', /deep-equal[^]*\n- .*receipt/],
};

for (const [name, [line, finding]] of Object.entries(FAULTS))
  test(`the life-cycle test finds ${name}`, async () => {
    const application = { ...(APPLICATIONS[0] ?? assert.fail()), ledger: false, job: false, upgrade: false };
    await assert.rejects(live({ application, events: [], seed: 1, fault: line }, program), finding);
  });
