/** The long-running process: it writes or follows the archive, serves calls on its socket, and reports its status. */
import { messageOf, sleep, type DaemonContext, type Log } from '@holdfast/base';
import { mkdir } from 'node:fs/promises';
import { serveLive } from '@holdfast/base/liveness';
import { backupProcess, serveControl } from './archiver/control.ts';
import type { Installation } from './installation.ts';
import { BackupService } from './archiver/backup-service.ts';
import { REPORT_INTERVAL, reportText, type BackupStatus } from './report.ts';

/** How often the state is checked for a change, in ms. */
const STATE_POLL = 100;

const REPORT_RETRY = 2_000;

interface ProcessOptions {
  /** Stores the status where the controller reads it. */
  readonly report: (text: string) => Promise<void>;
  /** The port of a liveness probe, if the platform needs one. */
  readonly livePort: number | undefined;
  readonly log: Log;
}

/** Runs until `interrupted` is aborted. */
export async function runBackupProcess(
  installation: Installation,
  { report, livePort, log }: ProcessOptions,
  { interrupted, hurried }: Pick<DaemonContext, 'interrupted' | 'hurried'>,
): Promise<void> {
  await mkdir(installation.scratch, { recursive: true, mode: 0o700 });
  const Service =
    installation.settings.site === undefined
      ? BackupService
      : (await import('./site/site-service.ts')).SiteService;
  const service = new Service(installation, log);
  using servers = new DisposableStack();
  servers.use(await serveControl(service, installation.socket));
  const probe = (): unknown => backupProcess({ installation, signal: hurried }).status();
  if (livePort !== undefined) servers.use(await serveLive(livePort, probe));
  await Promise.all([service.run(interrupted), keepReporting(service, report, log, interrupted)]);
}

/** The controller acts on these at once, unlike on the lag. */
function siteKey({ site }: BackupStatus): unknown {
  return site && [site.role, site.state, site.primaryUrl];
}

async function keepReporting(
  service: Pick<BackupService, 'status'>,
  report: ProcessOptions['report'],
  log: Log,
  signal: AbortSignal,
): Promise<void> {
  let last = '';
  let reportedAt = 0;
  let logged = '';
  for (; !signal.aborted; await sleep(STATE_POLL, signal)) {
    const status = service.status();
    const { state, problem = '', from, lastBase, lastSnapshot, restored, gap, omitted } = status;
    if (`${state} ${problem}` !== logged)
      log(problem === '' ? state : problem, problem === '' ? 'info' : 'error');
    logged = `${state} ${problem}`;
    const next = JSON.stringify([
      state,
      from,
      lastBase,
      lastSnapshot,
      restored,
      gap,
      omitted,
      siteKey(status),
    ]);
    if (next === last && performance.now() - reportedAt < REPORT_INTERVAL) continue;
    try {
      await report(reportText(status, Date.now()));
      last = next;
      reportedAt = performance.now();
    } catch (error) {
      log(`can't report its state: ${messageOf(error)}`, 'warn');
      await sleep(REPORT_RETRY, signal);
    }
  }
}
