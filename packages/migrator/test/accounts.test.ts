/** Another account sees the same applied migrations. What it may not see is reported, and not treated as drift. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lintMigrations } from '../src/lint/lint-migrations.ts';
import { previewMigrations } from '../src/preview.ts';
import { runMigrations } from '../src/run/run.ts';
import { verifySchema } from '../src/verify.ts';
import { lintFolder } from './lint-folder.ts';
import { isMariadb11, setOf, sharedServer, withDatabase, type TestDatabase } from './support.ts';

const server = await sharedServer();
const temporary = await lintFolder();
const signal = new AbortController().signal;

const objects = `CREATE TABLE t (id INT PRIMARY KEY, n INT);
CREATE VIEW v AS SELECT id FROM t;
CREATE FUNCTION f(x INT) RETURNS INT RETURN x + 1;
CREATE TRIGGER tr BEFORE INSERT ON t FOR EACH ROW SET NEW.n = 1;
CREATE EVENT e ON SCHEDULE EVERY 1 DAY DO DELETE FROM t;`;
const applied = setOf({ 'V1__all.sql': objects });
const set = setOf({ 'V1__all.sql': objects, 'V2__more.sql': 'ALTER TABLE t ADD COLUMN m INT;' });

/** Returns the URL of a new account with these privileges. */
async function accountWith({ admin }: TestDatabase, ...rights: string[]): Promise<string> {
  await admin.query("CREATE OR REPLACE USER second IDENTIFIED BY 'secret'");
  for (const right of rights) await admin.query(`GRANT ${right} TO second`);
  return server.urlOf({ user: 'second', password: 'secret' });
}

const shadow = (): { temporary: string; searchPath: string } => ({
  temporary,
  searchPath: process.env['PATH'] ?? '',
});

test('a second account that may see everything resumes where the first stopped', () =>
  withDatabase(server, async (database) => {
    await database.run(applied);
    const url = await accountWith(database, 'ALL ON app.*', 'SELECT ON mysql.proc');
    const asked = { url, shadow: shadow(), signal };
    assert.deepEqual(await verifySchema({ ...asked, set: applied }), {
      drift: [],
      unseen: [],
      broken: [],
      statements: 5,
    });
    const { drift, withoutShadow } = await previewMigrations({ ...asked, set });
    assert.deepEqual([drift, withoutShadow], [[], undefined]);
    const notes: unknown[] = [];
    const progress = (event: { kind: string }): void => {
      if (event.kind === 'note') notes.push(event);
    };
    await runMigrations({ ...asked, set, progress });
    assert.deepEqual(notes, []);
    assert.deepEqual((await verifySchema({ ...asked, set, url: database.url })).drift, []);
  }));

test('an account that may not see the bodies of routines is told which privilege it lacks', () =>
  withDatabase(server, async (database) => {
    await database.run(applied);
    const url = await accountWith(database, 'ALL ON app.*');
    if (await isMariadb11()) await database.admin.query('REVOKE SHOW CREATE ROUTINE ON app.* FROM second');
    const asked = { url, shadow: shadow(), signal };
    const { drift, unseen } = await verifySchema({ ...asked, set: applied });
    assert.deepEqual(drift, []);
    assert.match(unseen.join(), /^function f: [^,]*, which needs SELECT ON mysql\.proc$/);
    const { withoutShadow = '' } = await previewMigrations({ ...asked, set });
    assert.match(withoutShadow, /FUNCTION f: .* needs SELECT ON mysql\.proc/);
    const report = await lintMigrations({ ...asked, set });
    assert.deepEqual(report.findings, []);
    assert.match(report.unchecked.join(), /function f.* needs SELECT ON mysql\.proc/);
  }));

test('an account that may only read can lint, and sees no false drift', () =>
  withDatabase(server, async (database) => {
    await database.run(applied);
    const url = await accountWith(database, 'SELECT ON app.*');
    const asked = { url, shadow: shadow(), signal };
    const { drift, unseen } = await verifySchema({ ...asked, set: applied });
    assert.deepEqual(drift, []);
    assert.deepEqual(
      unseen.map((text) => text.replace(/:.* needs/, ' needs')),
      [
        'event e needs EVENT ON app.*',
        'function f needs EXECUTE ON app.*',
        'trigger tr needs TRIGGER ON app.*',
        'view v needs SHOW VIEW ON app.*',
      ],
    );
    assert.deepEqual((await lintMigrations({ ...asked, set })).findings, []);
    await database.admin.query('ALTER TABLE t ADD COLUMN by_hand INT');
    const drifted = await verifySchema({ ...asked, set: applied });
    assert.deepEqual(
      drifted.drift.map(({ object }) => object),
      ['table t'],
    );
  }));
