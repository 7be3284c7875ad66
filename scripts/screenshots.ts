/** `npm run screenshots [SECONDS]`: runs the example under load for a while, and photographs its dashboard for the docs. */
import { fileURLToPath } from 'node:url';
import { sleep } from '@holdfast/base';
import { findUser, show } from '@holdfast/dashboard/testing/browser';
import { dashboardExample, MEMBERS, startDashboard } from '../e2e/machine/dashboard/running-example.ts';
import { openPage } from '@holdfast/testing/browser';
import { killPrimary } from '../e2e/machine/example/example-folder.ts';
import { logIn, SessionLoad } from '../e2e/machine/example/session-load.ts';
import { crew, PASSWORD } from '../e2e/kubernetes/support/members.ts';

const WIDTH = 1_280;
/** A picture ends below the card that contains `last`. */
const SHOTS = [
  { view: 'Overview', colorScheme: 'light', last: '.diagram' },
  { view: 'Traffic', colorScheme: 'dark', last: '.chart' },
  { view: 'Sessions', colorScheme: 'light', last: 'table' },
  { view: 'Database', colorScheme: 'dark', last: '.window' },
  { view: 'Queries', colorScheme: 'light', last: '.queries' },
] as const;
const seconds = Number(process.argv[2] ?? 300);
// Ctrl-C must not leave the example running.
const stop = new AbortController();
process.on('SIGINT', () => stop.abort());

await using app = await dashboardExample();
await app.must('up', '--detach');
const url = (await app.status()).url ?? '';
const members = crew(0, MEMBERS);
const loads: SessionLoad[] = [];
const changes = [
  () => app.must('scale', 'login=4', 'community=3'),
  () => killPrimary(app),
  () => app.must('status'),
];
try {
  for (const [step, change] of changes.entries()) {
    console.log(`Step ${step + 1} of ${changes.length}`);
    const next = sleep((seconds * 1_000) / changes.length, stop.signal);
    const joining = members.filter((_, index) => index % changes.length === step);
    loads.push(new SessionLoad({ url, sessions: await logIn(url, joining, PASSWORD), think: 700 }));
    await sleep((seconds * 500) / changes.length, stop.signal);
    stop.signal.throwIfAborted();
    await Promise.all([change(), next]);
  }
  const { link } = await startDashboard(app);
  await using opened = await openPage(link);
  const { page } = opened;
  await page.setViewportSize({ width: WIDTH, height: 1_000 });
  for (const { view, colorScheme, last } of SHOTS) {
    await page.emulateMedia({ colorScheme });
    await show(page, view);
    if (view === 'Sessions') await findUser(page, members[0] ?? '');
    if (view === 'Queries') await page.locator('[data-query] button', { hasText: 'WHERE' }).first().click();
    const { y = 0, height = 0 } = (await page.locator(`.card:has(${last})`).boundingBox()) ?? {};
    await page.screenshot({
      clip: { x: 0, y: 0, width: WIDTH, height: y + height + 15 },
      path: fileURLToPath(new URL(`../docs/images/dashboard-${view.toLowerCase()}.png`, import.meta.url)),
    });
  }
} finally {
  await Promise.all(loads.map((load) => load.end()));
}
