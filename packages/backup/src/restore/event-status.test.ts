import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StoredEvent } from '@holdfast/mariadb-ha/backup';
import { eventStatuses } from './event-status.ts';

test('an event has the status that its last statement gave it', () => {
  const before = [
    { database: 'shop', name: 'Old', status: 'DISABLED' },
    { database: 'shop', name: 'kept', status: 'ENABLED' },
  ] as StoredEvent[];
  const statuses = eventStatuses(
    before,
    [
      "CREATE DEFINER=`m`@`%` EVENT `a b` ON SCHEDULE EVERY 1 DAY COMMENT 'disable' DO ALTER EVENT kept DISABLE",
      '/*!50106 CREATE*/ /*!50106 EVENT shop.paused ON SCHEDULE EVERY 1 DAY DISABLE DO DO 1 */',
      'ALTER EVENT old RENAME TO renamed',
      'CREATE TABLE event (id INT)',
      'CREATE EVENT `accounts`.kept ON SCHEDULE EVERY 1 DAY DISABLE DO DO 1',
    ].map((sql) => ({ sql, database: 'shop' })),
  );
  assert.equal(statuses({ database: 'accounts', name: 'kept' }), 'DISABLED');
  assert.deepEqual(
    ['a b', 'paused', 'renamed', 'kept'].map((name) => statuses({ database: 'shop', name })),
    ['ENABLED', 'DISABLED', 'DISABLED', 'ENABLED'],
  );
});
