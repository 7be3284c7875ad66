/** Operates the dashboard's page in Chromium. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import axe from 'axe-core';
import type { Page } from 'playwright-core';

/** Each view, and something that it shows once it has loaded. */
export const VIEWS = {
  Overview: '.events',
  Traffic: '.plot canvas',
  Sessions: '.strip',
  Database: '[data-member]',
  Logs: '.line',
  Queries: '[data-query], .empty',
} as const;

export type View = keyof typeof VIEWS;
export const VIEW_NAMES = Object.keys(VIEWS) as View[];

export async function show(page: Page, view: View): Promise<void> {
  await page.getByRole('link', { name: view, exact: true }).click();
  await page.locator(`a[aria-current]:text-is("${view}")`).waitFor();
  await page.locator(VIEWS[view]).first().waitFor();
}

export async function findUser(page: Page, key: string): Promise<void> {
  await page.getByLabel('User key').fill(key);
  await page.keyboard.press('Enter');
  await page.locator('[data-fact=Owner]').waitFor();
}

export async function assertAccessible(page: Page, what: string): Promise<void> {
  // The debugging protocol is not subject to the page's content security policy, as a script element would be.
  if (!(await page.evaluate('"axe" in window'))) await page.evaluate(axe.source);
  const { violations } = await page.evaluate<axe.AxeResults>(
    'axe.run({ resultTypes: ["violations"], preload: false })',
  );
  const found = violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html} ${nodes[0]?.failureSummary}`);
  assert.deepEqual(found, [], what);
}

/**
 * Checks that the page is accessible, and fits a phone. With `HOLDFAST_PICTURES=FOLDER` it also keeps a picture of both widths
 * there, to be looked at.
 */
export async function assertSound(page: Page, what: string): Promise<void> {
  const folder = process.env['HOLDFAST_PICTURES'];
  for (const width of [390, 1_280]) {
    await page.setViewportSize({ width, height: 800 });
    if (folder !== undefined)
      await page.screenshot({
        path: join(folder, `${what.replaceAll(' ', '-')}-${width}.png`),
        fullPage: true,
      });
    assert.equal(await page.evaluate('document.documentElement.scrollWidth'), width, what);
  }
  await assertAccessible(page, what);
}
