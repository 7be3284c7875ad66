/** The backup process, on a machine or in a pod, and the commands that run beside it in the pod. */
import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { PassThrough } from 'node:stream';
import {
  backupProcess,
  serveControl,
  type Installation,
  type OperationCalls,
  type OperationName,
} from '@holdfast/backup';
import { BackupService } from '@holdfast/backup/process';
import {
  REPORT_INTERVAL,
  reportText,
  SETTINGS_VARIABLE,
  type BackupSettings,
  type BackupStatus,
} from '@holdfast/backup/status';
import { createLogger, messageOf, sleep, textIn, type DaemonContext, type Log } from '@holdfast/base';
import { serve } from '@holdfast/base/calls';
import { replaceFile } from '@holdfast/base/files';
import { serveLive } from '@holdfast/base/liveness';
import { LIVE_PORT } from '@holdfast/kubernetes/daemons';

/** How often the state is checked for a change, and how often progress is passed on, in ms. */
const STATE_POLL = 100;
const PROGRESS_INTERVAL = 250;
const REPORT_RETRY = 2_000;

interface Place extends Disposable {
  readonly installation: Installation;
  readonly report: (text: string) => Promise<void>;
}

/** Runs until it is signalled. */
export async function backupServe(context: DaemonContext): Promise<number> {
  const log = createLogger(context)();
  using place = await placeOf(context);
  const { installation, report } = place;
  await mkdir(installation.scratch, { recursive: true, mode: 0o700 });
  const service =
    installation.settings.site === undefined
      ? new BackupService(installation, log)
      : new (await import('../lazy/site-service.ts')).SiteService(installation, log);
  using servers = new DisposableStack();
  servers.use(await serveControl(service, installation.socket));
  // The controller of a machine makes the same call itself.
  const ask = (): unknown => backupProcess({ installation, signal: context.hurried }).status();
  if (isInPod(context.env)) servers.use(await serveLive(LIVE_PORT, ask));
  await Promise.all([
    service.run(context.interrupted),
    keepReporting(service, report, log, context.interrupted),
  ]);
  return 0;
}

function isInPod(env: DaemonContext['env']): boolean {
  return env['KUBERNETES_SERVICE_HOST'] !== undefined;
}

async function placeOf({ env, cwd }: DaemonContext): Promise<Place> {
  const settings = JSON.parse(textIn(env, SETTINGS_VARIABLE)) as BackupSettings;
  if (isInPod(env)) {
    const { podClient, podInstallation } = await import('../lazy/pod-backup.ts');
    const client = await podClient(env);
    const installation = podInstallation(settings, env, client);
    return { installation, report: installation.report, [Symbol.dispose]: () => client.close() };
  }
  const { backupFiles, machineInstallation, stateFolder } = await import('../lazy/machine-backup.ts');
  const state = stateFolder(dirname(cwd));
  const installation = machineInstallation(state, settings, env);
  const report = (text: string): Promise<void> => replaceFile(backupFiles(state).report, text);
  return { installation, report, [Symbol.dispose]: installation[Symbol.dispose] };
}

/** The controller acts on these at once, unlike on the lag. */
function siteKey({ site }: BackupStatus): unknown {
  return site && [site.role, site.state, site.primaryUrl];
}

async function keepReporting(
  service: Pick<BackupService, 'status'>,
  report: Place['report'],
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

/** Serves one call on stdin and stdout. Kubernetes closes stdin when the client is gone, which interrupts it. */
export async function backupOperation(context: DaemonContext): Promise<number> {
  const { OPERATIONS, runOperation } = await import('../lazy/backup-operations.ts');
  using place = await placeOf(context);
  const gone = new AbortController();
  const signal = AbortSignal.any([gone.signal, context.interrupted]);
  const method =
    (name: OperationName): OperationCalls[OperationName] =>
    (request, progress, warn) =>
      runOperation(name, request, {
        installation: place.installation,
        progress: throttled(progress),
        warn,
        signal,
      });
  const calls = Object.fromEntries(
    Object.keys(OPERATIONS).map((name) => [name, method(name as OperationName)]),
  );
  // The pipe keeps reading after the call, and so notices the end.
  const input = process.stdin
    .once('end', () => gone.abort())
    .pipe(new PassThrough({ signal: context.interrupted }));
  await serve(calls)(input, process.stdout, signal).finally(() => process.stdin.destroy());
  return 0;
}

function throttled(progress: (text: string) => void): (text: string) => void {
  let sentAt = 0;
  return (text) => {
    if (performance.now() - sentAt < PROGRESS_INTERVAL) return;
    sentAt = performance.now();
    progress(text);
  };
}
