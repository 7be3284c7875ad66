/** Start-up scripts as people write them, and what a first deployment must make of them on either platform. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execFileSync } from 'node:child_process';
import type { AppFolder, Result } from '@holdfast/machine/testing/app-folder';

export const INITIAL_DATA = 'initialData: [db/1.sql, db/2.sql.xz]';

export const SCRIPTS = {
  'db/1.sql': `CREATE DATABASE IF NOT EXISTS store_test CHARACTER SET latin1;
DROP DATABASE IF EXISTS store;
CREATE DATABASE store;
CREATE USER 'app'@'%' IDENTIFIED BY 'secret';
GRANT ALL PRIVILEGES ON store.* TO 'app'@'%';
FLUSH PRIVILEGES;
SHOW DATABASES;
USE store;
CREATE TABLE author (id INT PRIMARY KEY AUTO_INCREMENT, name VARCHAR(20));
CREATE TABLE book (author INT PRIMARY KEY, FOREIGN KEY (author) REFERENCES author (id) ON DELETE CASCADE);
INSERT INTO author (name) VALUES ('Zoë'), ('Gone') -- without a semicolon`,
  'db/2.sql.xz': 'USE store;\nINSERT INTO missing VALUES (1);\n',
  'migrations/V1__title.sql': "ALTER TABLE book ADD title VARCHAR(20) DEFAULT 'untitled';\n",
};

const CORRECTED = `INSERT INTO store.book SELECT id FROM store.author;
DELETE FROM store.author WHERE name = 'Gone'`;

/** @param deploy the words of `up` or `deploy` */
export async function firstDeploymentImportsOnce(
  folder: AppFolder,
  run: (...words: string[]) => Promise<Result>,
  deploy: readonly string[],
): Promise<void> {
  const sql = async (text: string): Promise<string> => (await run('database', 'shell', '-e', text)).stdout;
  const failed = await run(...deploy);
  assert.match(failed.stderr, /db\/2\.sql\.xz:2: the server rejected this statement[^]*No service starts/);
  assert.equal(failed.code, 2);
  assert.equal(await sql('SHOW TABLES'), '');
  assert.partialDeepStrictEqual(JSON.parse((await run('status', '--json')).stdout), { state: 'changing' });
  assert.doesNotMatch((await run('status', '--json')).stdout, /"id": ?"web-/);

  await writeFile(join(folder.path, 'db/2.sql.xz'), execFileSync('xz', { input: CORRECTED }));
  const resumed = await run(...deploy);
  assert.match(resumed.stderr, /Imported the initial data: 2 tables/);
  assert.equal(resumed.code, 0, resumed.stderr);
  assert.equal(
    await sql('SELECT name, title FROM book LEFT JOIN author ON id = author'),
    'name\ttitle\nZoë\tuntitled\n',
  );

  await sql('DELETE FROM author');
  const again = await run(...deploy);
  assert.deepEqual([again.code, await sql('SELECT * FROM author')], [0, '']);
  const byHand = await run('database', 'import', '--initial-data');
  assert.deepEqual([byHand.code, /is not empty/.test(byHand.stderr)], [2, true]);
}
