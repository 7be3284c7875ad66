/** Says what users saw during a release. */
import { EXIT_FAILED } from '@holdfast/base';
import { counted, listed } from '@holdfast/base/text';
import type { AppStatus, ReleaseReport, ServiceReport } from '@holdfast/engine/status';
import type { CommandContext } from '../command.ts';
import { print } from './output.ts';

export interface OwnRelease {
  /** The report from before the command. If the status still has it, the command has released nothing. */
  readonly earlier: ReleaseReport | undefined;
  /** How to go back to the previous version. */
  readonly wayBack: string;
}

/** @returns 1 if users were served worse than before, and otherwise 0 */
export function printReleaseReport(
  status: AppStatus | undefined,
  { earlier, wayBack }: OwnRelease,
  context: CommandContext,
): number {
  const report = status?.lastRelease;
  if (report === undefined || report.since === earlier?.since) return 0;
  print(context, describeRelease(report).join('\n'), 'stderr');
  const worse = report.services.filter(({ verdict }) => verdict === 'worse').map(({ name }) => name);
  if (worse.length === 0) return 0;
  const isLive = status?.state === 'ready' ? ` The release is live. If the failures go on, ${wayBack}` : '';
  print(
    context,
    `Users of ${listed(worse)} were served worse during the release than before it.${isLive}`,
    'stderr',
  );
  return EXIT_FAILED;
}

export function describeRelease({ services, gap }: ReleaseReport): string[] {
  const note = gap === undefined ? '' : ` (${gap})`;
  return services.length === 0
    ? [`No request was counted during the release${note}.`]
    : [`During the release${note}:`, ...services.map((one) => `  ${one.name}: ${describeService(one)}`)];
}

const NOTES: Readonly<Record<ServiceReport['verdict'], string>> = {
  passed: '',
  unjudged: '. It was not judged',
  suspect: '. That looks worse, but may be chance',
  worse: '. That is worse',
};

function describeService({ verdict, during, before }: ServiceReport): string {
  const pages = during.pages === 0 ? '' : `, and ${during.pages} more got the maintenance page`;
  const cut =
    during.cut === undefined
      ? ''
      : `. ${counted(during.cut, 'upload, download or stream', 'uploads, downloads or streams')} got cut off`;
  // Some 4xx are normal, so they are only shown if their share has grown.
  const showsRejected = share(during.rejected, during) > share(before.rejected, before) + NOTABLE_SHARE;
  const figures = (counts: ServiceReport['during']): string =>
    `${counts.errors} of ${counted(counts.responses - counts.pages, 'request')} failed${percent(counts.errors, counts)}` +
    (showsRejected ? `, ${counts.rejected} got 4xx${percent(counts.rejected, counts)}` : '');
  const earlier =
    before.responses === before.pages ? 'there were none before' : `before it, ${figures(before)}`;
  return `${figures(during)}${pages}; ${earlier}${NOTES[verdict]}${cut}`;
}

const NOTABLE_SHARE = 0.05;

function share(count: number, { responses, pages }: ServiceReport['during']): number {
  return count / Math.max(1, responses - pages);
}

function percent(count: number, counts: ServiceReport['during']): string {
  return count === 0 ? '' : ` (${(100 * share(count, counts)).toFixed(1)} %)`;
}
