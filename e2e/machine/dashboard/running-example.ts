/** The example with replication, the ledger and backups, and its dashboard. The soak and the screenshots share it. */
import assert from 'node:assert/strict';
import { until } from '@holdfast/testing/until';
import { exampleApp } from '../example/example-app.ts';
import { membersSql } from '../../kubernetes/support/members.ts';
import type { AppFolder, Running } from '@holdfast/machine/testing/app-folder';

export const MEMBERS = 60;
export const MARKUP = '<img src=x onerror=alert(1)><b>bold</b>';
/** A login instance does not start while this file exists, so that its absence can be seen. */
export const HOLD_FILE = 'hold';

/** The application does not run yet. */
export async function dashboardExample(): Promise<AppFolder> {
  const app = await exampleApp([
    ['topology: single', 'topology: replication'],
    ['# backup: {', 'backup: {'],
    ['run: node login/main.ts', 'run: sh login.sh'],
  ]);
  await app.write('migrations/V7__more.sql', membersSql(MEMBERS));
  await app.write(
    'login.sh',
    `while [ -e ${HOLD_FILE} ]; do sleep 0.1; done\necho '${MARKUP}'\nexec node login/main.ts\n`,
  );
  return app;
}

export async function startDashboard(
  app: AppFolder,
  ...flags: string[]
): Promise<{ command: Running; link: string }> {
  const command = app.start(['dashboard', ...flags], 3_600_000);
  await until('the dashboard prints its link', 30_000, async () =>
    /token=|rror|holdfast:/.test(command.output()),
  );
  return { command, link: /http:\S+/.exec(command.output())?.[0] ?? assert.fail(command.output()) };
}
