/** Measures what `spreadReads` does for an unmodified WordPress with many posts. Each server has the same CPU quota. */
import { execFile, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { adminUrls, untilAll, untilRedundant } from '@holdfast/machine/testing/database-sql';
import { until } from '@holdfast/testing/command';
import { freePort } from '@holdfast/testing/free-port';
import { services } from '@holdfast/testing/services';
import { copyWordpress } from '../e2e/machine/support/wordpress.ts';
import type { Bench } from './bench.ts';
import { median, spread } from './measurement.ts';
import { CORES, limit, TURNS } from './reads.ts';
import { runSql, stockServer } from './three-servers.ts';

const SECONDS = 10;
const VISITORS = 12;
const POSTS = 20_000;
const FILE = `name: shop
services:
  web: { run: "${services.counter}", instances: { min: 1 }, spreadReads: true }
router: { port: 0 }
database: { topology: replication, memory: 256Mi }
`;
const INSTALL = `define('WP_INSTALLING', true); $_SERVER['HTTP_HOST'] = 'localhost'; function wp_mail() {}
  require 'wp-load.php'; require 'wp-admin/includes/upgrade.php'; function wp_new_blog_notification() {}
  wp_install('Blog', 'editor', 'editor@blog.example', false);`;
const ADD_POSTS = `INSERT INTO wp_posts (ID, post_author, post_date, post_date_gmt, post_modified, post_modified_gmt, post_content, post_title,
    post_name, post_excerpt, to_ping, pinged, post_content_filtered)
  SELECT seq + 100, 1, day, day, day, day, REPEAT(CONCAT(MD5(seq), ' '), 10), CONCAT('Post ', seq), CONCAT('post-', seq), '', '', '', ''
  FROM (SELECT seq, TIMESTAMP'2020-01-01 00:00:00' + INTERVAL seq HOUR AS day FROM seq_1_to_${POSTS}) AS days`;

export const readsWordpress: Bench = {
  title: `WordPress's pages on three servers, beside one stock server, each server with ${CORES} cores`,
  async run(progress) {
    await using resources = new AsyncDisposableStack();
    const app = resources.use(await AppFolder.create(FILE));
    const root = join(app.path, 'wordpress');
    await copyWordpress(root);
    await app.must('up', '--detach');
    await untilRedundant(app);
    const stockUrl = await stockServer(resources);
    await install(root, stockUrl);
    await install(root, (await app.must('database', 'url', '--login', 'migrator')).stdout.trim());
    await untilAll(app, `SELECT COUNT(*) FROM wp_posts WHERE ID > 100`, String(POSTS));
    const ownUrl = (await app.must('run', 'web', '--', 'printenv', 'DATABASE_URL')).stdout.trim();
    const stock = { site: await serve(resources, root, stockUrl), times: [] as number[] };
    const own = { site: await serve(resources, root, ownUrl), times: [] as number[] };
    await limit(resources, [stockUrl, ...(await adminUrls(app))]);
    for (let turn = 0; turn <= TURNS; turn += 1) {
      for (const { site, times } of [stock, own]) {
        const ms = await timePerPage(site);
        // The first turn warms the caches.
        if (turn > 0) times.push(ms);
      }
      progress(`turn ${turn} of ${TURNS}`);
    }
    progress((await app.must('database', 'queries', '--limit=12')).stdout);
    const peer = median(stock.times);
    const about = `${spread(own.times)} turns of ${SECONDS} s; one stock server ${spread(stock.times)}`;
    return [
      {
        name: 'reads-wordpress.3-servers',
        value: median(own.times),
        unit: 'ms',
        peer,
        goal: peer / 2,
        about,
      },
    ];
  },
};

async function install(root: string, url: string): Promise<void> {
  await promisify(execFile)('php', ['-r', INSTALL], {
    cwd: root,
    env: { ...process.env, DATABASE_URL: url },
  });
  await runSql(url, ADD_POSTS, 'ANALYZE TABLE wp_posts');
}

/** Returns the site's address. */
async function serve(resources: AsyncDisposableStack, root: string, url: string): Promise<string> {
  const address = `127.0.0.1:${await freePort()}`;
  const env = { ...process.env, DATABASE_URL: url, PHP_CLI_SERVER_WORKERS: String(VISITORS) };
  const php = spawn('php', ['-S', address, '-t', root], { env, stdio: 'ignore', detached: true });
  resources.defer(() => {
    if (php.pid !== undefined) process.kill(-php.pid);
  });
  const site = `http://${address}`;
  await until('WordPress responds', () =>
    visit(site, '/').then(
      () => true,
      () => false,
    ),
  );
  return site;
}

async function visit(site: string, path: string): Promise<void> {
  const response = await fetch(site + path);
  const page = await response.text();
  if (!response.ok || !/Post \d+/.test(page))
    throw new Error(`${path} has status ${response.status}, or no post`);
}

/** Returns the elapsed time divided by the number of pages, in ms. A visitor reads a list, a post, and the results of a search. */
async function timePerPage(site: string): Promise<number> {
  const paths = [
    (): string => `/?paged=${randomInt(2, 50)}`,
    (): string => `/?p=${randomInt(101, POSTS)}`,
    (): string => `/?s=${randomInt(100, 1_000)}`,
  ];
  const began = performance.now();
  let pages = 0;
  const visitor = async (): Promise<void> => {
    while (performance.now() - began < 1_000 * SECONDS) {
      pages += 1;
      await visit(site, paths[pages % paths.length]?.() ?? '/');
    }
  };
  await Promise.all(Array.from({ length: VISITORS }, visitor));
  return (performance.now() - began) / pages;
}
