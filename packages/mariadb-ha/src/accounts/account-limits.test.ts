import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { adminUser, migratorUser, serviceUser, type Account } from '@holdfast/mariadb/accounts';
import type { LimitOptions } from '@holdfast/mariadb/options';
import { serverLimits, settingsWithPolicy, type ServerLimits } from './account-limits.ts';
import { connectionWarning } from '../server/connection-warning.ts';

const account = (user: string): Account => ({ user, password: 'secret' });

function limitsOf(options: LimitOptions): ServerLimits {
  const logins = options.services.map(({ name }) => account(serviceUser(name)));
  return serverLimits(
    { database: 'shop', admin: account(adminUser), migrator: account(migratorUser), services: logins },
    settingsWithPolicy(options),
  );
}

test('each service keeps 500 connections, and one with many instances gets more', () => {
  const { maxConnections, limits } = limitsOf({
    services: [
      { name: 'web', maxInstances: 2 },
      { name: 'mail', maxInstances: 40 },
    ],
  });
  assert.deepEqual(
    [maxConnections, ...Object.values(limits).map(({ connections }) => connections)],
    [2_550, 500, 2_000],
  );
});

test('all accounts together leave connections for Holdfast, and none is without a limit', async () => {
  const services = fc.array(fc.integer({ min: 2, max: 100 }), { minLength: 1, maxLength: 5 });
  const set = fc.option(fc.integer({ min: 20, max: 5_000 }), { nil: undefined });
  await fc.assert(
    fc.asyncProperty(services, fc.nat(4), set, async (bounds, people, most) => {
      const { maxConnections, limits } = limitsOf({
        services: bounds.map((maxInstances, n) => ({ name: `s${n}`, maxInstances })),
        accounts: Array.from({ length: people }, (_, n) => ({
          name: `p${n}`,
          access: 'read',
          timeLimit: 300_000,
        })),
        settings: most === undefined ? {} : { max_connections: String(most) },
      });
      const counts = Object.values(limits).map(({ connections }) => connections);
      assert.equal(maxConnections, most ?? maxConnections);
      assert.equal(counts.filter((count) => count >= 1).length, bounds.length + people);
      // A share that rounds to nothing is one connection.
      assert.ok(
        counts.reduce((sum, count) => sum + count) <=
          maxConnections - 10 + counts.filter((count) => count === 1).length,
      );
    }),
    { seed: 1 },
  );
});

test("a service with changesSchema is limited and named through the migrator's account", () => {
  const { limits } = limitsOf({ services: [{ name: 'blog', maxInstances: 2, changesSchema: true }] });
  assert.match(
    connectionWarning({ used: 530, most: 550, byUser: { [migratorUser]: 525 } }, limits) ?? '',
    /^blog uses all 525 allowed connections/,
  );
  assert.equal(
    connectionWarning({ used: 300, most: 550, byUser: { [migratorUser]: 295 } }, limits),
    undefined,
  );
});

test('prepared statements are reported before a service has reached its half, also beside a lack of connections', () => {
  const warning = (used: number, connections = 1): string | undefined =>
    connectionWarning({ used: connections, most: 550, prepared: { used, most: 1_000 } });
  assert.equal(warning(450), undefined);
  assert.match(warning(451) ?? '', /^over 45 % of 1000 allowed prepared statements .* raise database/);
  assert.equal(warning(451), warning(999));
  assert.match(warning(1_000, 550) ?? '', /max_connections; all 1000 allowed prepared .* every client/);
});

test('a service with spreadReads has a second account, with the limit of the one that it logs in as', () => {
  const { limits } = limitsOf({
    services: [
      { name: 'blog', maxInstances: 2, changesSchema: true, spreadReads: true },
      { name: 'shop', maxInstances: 2, spreadReads: true },
      { name: 'mail', maxInstances: 2 },
    ],
  });
  const spread = Object.entries(limits).filter(([user]) => user.startsWith('holdfast-spread-'));
  assert.deepEqual(Object.fromEntries(spread.map(([user, { connections }]) => [user, connections])), {
    'holdfast-spread-migrator': limits[migratorUser]?.connections,
    'holdfast-spread-service-blog': 500,
    'holdfast-spread-service-shop': 500,
  });
});
