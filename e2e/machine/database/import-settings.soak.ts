/** `database import --from` and the settings of its source. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { testAccounts } from '@holdfast/mariadb-ha/testing/mariadb';
import { services } from '@holdfast/testing/services';
import { sharedServer, withDatabase } from '@holdfast/migrator/testing/support';

const source = await sharedServer(testAccounts, ['--default-time-zone=+09:30', '--sql-mode=']);

test('a copy stops at another time zone and sql_mode, and works with the lines that it prints', () =>
  withDatabase(source, async ({ admin }) => {
    await admin.query('CREATE TABLE orders (id INT PRIMARY KEY)');
    const file = `name: shop\nservices:\n  web: { run: ${JSON.stringify(services.counter)}, instances: { min: 1 } }\ndatabase:\n  memory: 32Mi\n  topology: single\n`;
    const { user, password } = testAccounts.admin;
    await using app = await AppFolder.create(file, { env: { HOLDFAST_SOURCE_PASSWORD: password } });
    await app.must('up', '--detach');
    const words = ['database', 'import', '--from', `mysql://${user}@127.0.0.1:${source.port}/app`];
    const { code, stderr } = await app.run(words);
    const [settings = ''] = /^ {4}settings:\n(?: {6}.*\n)+/m.exec(stderr) ?? [];
    assert.deepEqual(
      [code, settings.split(/\n\s*/)],
      [2, ['    settings:', "time_zone: '+09:30'", "sql_mode: ''", '']],
    );
    assert.match(
      (await app.must(...words, '--keep-settings')).stdout,
      /Warning: the source has the time zone/,
    );
    await app.write('holdfast.yaml', file + settings.replaceAll(/^ {2}/gm, ''));
    await app.must('up', '--detach');
    assert.doesNotMatch((await app.must(...words, '--replace')).stdout, /Warning/);
  }));
