/** `database.initialData` on a machine. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { services } from '@holdfast/testing/services';
import { soak } from '@holdfast/testing/soak';
import { firstDeploymentImportsOnce, INITIAL_DATA, SCRIPTS } from './initial-data.ts';

const file = (database: string, more = 'migrations: {}'): string => `name: shop
services:
  web: { run: ${JSON.stringify(services.counter)}, instances: { min: 1 } }
database: { memory: 32Mi, ${database} }
${more}
`;

test('a first deployment imports the start-up scripts once, before migrations and instances, and resumes after a failure', async () => {
  await using app = await AppFolder.create(file(`topology: single, ${INITIAL_DATA}`), { files: SCRIPTS });
  await firstDeploymentImportsOnce(app, (...words) => app.run(words), ['up', '--detach']);
  await app.write('migrations/V2__born.sql', 'ALTER TABLE author ADD born DATE;\n');
  await app.must('up', '--detach');
  await app.must('database', 'import', '--initial-data', '--replace');
  await app.must('up', '--detach');
  assert.equal(
    (await app.must('database', 'shell', '-e', 'SELECT title FROM book')).stdout,
    'title\nuntitled\n',
  );
});

soak('scripts that create only accounts leave a replicated database empty', async () => {
  const files = { 'init.sql': 'CREATE DATABASE shop_test; GRANT ALL ON shop_test.* TO app' };
  await using app = await AppFolder.create(file('topology: replication, initialData: [init.sql]', ''), {
    files,
  });
  assert.match((await app.must('up', '--detach')).stderr, /Imported the initial data: 0 tables/);
});

soak('the hold outlasts a restart, and data that got there meanwhile is kept', async () => {
  await using app = await AppFolder.create(file('topology: single, initialData: [init.sql]', ''));
  assert.match((await app.run(['up', '--detach'])).stderr, /cannot read init\.sql/);
  await app.must('down');
  assert.equal((await app.run(['up', '--detach'])).code, 2);
  await app.must('database', 'shell', '-e', 'CREATE TABLE mine (id INT PRIMARY KEY)');
  await app.write('init.sql', 'CREATE TABLE theirs (id INT PRIMARY KEY)');
  await app.must('up', '--detach');
  assert.equal((await app.must('database', 'shell', '-e', 'SHOW TABLES')).stdout, 'Tables_in_shop\nmine\n');
});
