/** Moves a WordPress site from MySQL 8. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { ask, dumpFile } from '../database/dumps/shop.ts';
import { copyWordpress } from '../support/wordpress.ts';
import { AppFolder } from '@holdfast/machine/testing/app-folder';

const ROOT = 'wordpress';
const FILE = `name: blog
services:
  web: { run: 'php -S 127.0.0.1:$PORT -t ${ROOT}', health: { ready: /readme.html }, instances: { min: 1, max: 1 } }
database: { topology: single, memory: 32Mi }
`;

test('WordPress serves its posts and stores a comment after its mysqldump file was imported', async () => {
  await using app = await AppFolder.create(FILE);
  await copyWordpress(join(app.path, ROOT));
  await app.must('up', '--detach');
  await app.must('database', 'import', dumpFile('wordpress.sql.gz'));

  const site = `http://127.0.0.1:${await app.routerPort()}`;
  const page = await (await fetch(`${site}/?s=Gr%C3%BC%C3%9Fe`)).text();
  assert.match(page, /Grüße from MySQL 🐙/);
  assert.match(page, /DEFINER=`root`@`localhost` and utf8mb4_0900_ai_ci stay/);
  const body = new URLSearchParams({
    comment_post_ID: '4',
    author: 'Zoë',
    email: 'zoe@blog.example',
    comment: 'Moved.',
  });
  await fetch(`${site}/wp-comments-post.php`, { method: 'POST', body, redirect: 'manual' });
  const url = (await app.must('database', 'url', '--login', 'web')).stdout.trim();
  assert.deepEqual(await ask(url, 'SELECT comment_author FROM wp_comments WHERE comment_post_ID = 4'), [
    ['Zoë'],
  ]);
});
