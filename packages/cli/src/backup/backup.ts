/** `holdfast backup status`, `list`, `now`, `verify` and `key`. */
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { identitiesIn, type ResultOf } from '@holdfast/backup';
import { isBucket } from '@holdfast/backup/options';
import {
  describeRequests,
  describeVerification,
  isVerified,
  restorableSentence,
} from '@holdfast/backup/status';
import { errorCode, EXIT_FAILED, messageOf, OperationError, UserError } from '@holdfast/base';
import { fileText } from '@holdfast/base/files';
import { counted, duration, megabytes, timeText } from '@holdfast/base/text';
import { connect } from '@holdfast/client';
import { noBackup, type BackupAccess } from '@holdfast/client/backup';
import { volumeSettings } from '@holdfast/engine/platform';
import type { App } from '@holdfast/spec';
import { targetOf, type CommandContext, type CommonOptions } from '../command.ts';
import { print, printJson } from '../display/output.ts';
import { tellOfLockWaits } from '../display/database-causes.ts';
import { StepProgress } from '../display/step-progress.ts';

export interface KeyOptions extends CommonOptions {
  readonly key?: string;
}

export interface BackupNowOptions extends CommonOptions {
  readonly takeOver?: boolean;
}

export async function readIdentities({ key }: KeyOptions, { cwd }: CommandContext): Promise<string[]> {
  if (key === undefined) return [];
  if (key.includes('AGE-SECRET-KEY-'))
    throw new UserError('--key is the name of a file with the key, and not the key itself');
  const content = await readFile(resolve(cwd, key)).catch((error: unknown) => {
    throw new UserError(`--key: ${key} cannot be read (${errorCode(error)})`);
  });
  return identitiesIn(fileText(content) ?? '', key);
}

async function withAccess<Result>(
  options: CommonOptions,
  context: CommandContext,
  work: (access: BackupAccess, progress: StepProgress) => Promise<Result>,
): Promise<Result> {
  using progress = new StepProgress(context);
  return await work(await (await connect(progress.targetOf(options))).backup(), progress);
}

/** @returns 0 when the present can be restored exactly, 1 otherwise */
export async function backupStatus(options: CommonOptions, context: CommandContext): Promise<number> {
  using progress = new StepProgress(context);
  const client = await connect(progress.targetOf(options));
  const access = await client.backup();
  const { backup: observed } = await client.inspect();
  if (observed === undefined) throw noBackup();
  // The controller's copy is up to 15 s old, but only it knows about a process that is not running.
  const fresh = await access.run('status', {}).catch(() => observed);
  const status = { ...fresh, to: observed.to };
  if (options.json === true) printJson(context, status);
  else if (status.site?.role === 'replica') print(context, restorableSentence(status));
  else print(context, describeStatus(status, access.app).join('\n'));
  return status.state === 'ready' ? 0 : EXIT_FAILED;
}

function requestLine({ to, requestsPerMonth }: ResultOf<'status'>, { backup }: App): string[] {
  return isBucket(to) ? [`requests     ${describeRequests(requestsPerMonth, backup?.interval)}`] : [];
}

function describeStatus(status: ResultOf<'status'>, app: App): string[] {
  const {
    to,
    problem,
    lastBase,
    lastSnapshot,
    verified,
    restored = verified,
    progress,
    omitted = [],
  } = status;
  const hasOnlyOwnKey = app.backup?.encrypt.length === 0;
  const now = Date.now();
  const ago = (time: number | undefined): string =>
    time === undefined ? 'never' : `${duration(Math.max(0, now - time))} ago`;
  return [
    ...(problem === undefined
      ? []
      : [`${status.state === 'ready' ? 'warning' : 'Backups are failing'}: ${problem}`]),
    restorableSentence(status, now),
    ...omitted.map((line) => `warning: ${line}`),
    '',
    `location     ${to}`,
    ...requestLine(status, app),
    `base backup  ${ago(lastBase)}`,
    ...(volumeSettings(app).volumes === undefined ? [] : [`volumes      ${ago(lastSnapshot)}`]),
    `verified     ${ago(verified)}`,
    ...(restored === verified ? [] : [`restored     ${ago(restored)}, without a full comparison`]),
    ...(progress === undefined ? [] : [`right now    ${progress}`]),
    ...(hasOnlyOwnKey
      ? [
          '',
          'Restoring the secrets on another machine or cluster needs this key, so keep it elsewhere: holdfast backup key',
        ]
      : []),
  ];
}

export async function backupList(options: KeyOptions, context: CommandContext): Promise<number> {
  const source = { identities: await readIdentities(options, context) };
  const { bases, windows, holes, volumes } = await withAccess(options, context, (access) =>
    access.run('list', { source }),
  );
  if (options.json === true) {
    printJson(context, {
      windows,
      holes,
      bases: bases.map(({ id, time, gtid, bytes }) => ({ id, time, gtid, bytes })),
      volumes,
    });
    return 0;
  }
  print(context, windows.length === 0 ? 'Nothing can be restored yet.' : 'Restorable:');
  for (const { from, until, gap } of windows)
    print(
      context,
      `${gap === undefined ? '' : `  gap: ${gap}\n`}  from ${timeText(from)} to ${timeText(until)}`,
    );
  if (holes.length > 0) print(context, ['Damage:', ...holes].join('\n  '));
  if (bases.length > 0) print(context, 'Base backups:');
  for (const { time, bytes, gtid } of bases)
    print(context, `  ${timeText(time).padEnd(24)} ${megabytes(bytes).padStart(12)}  ${gtid}`);
  if (volumes.length > 0) print(context, ['Volumes:', ...volumes.map(describeVolume)].join('\n'));
  return 0;
}

function describeVolume({
  volume,
  snapshots,
  from,
  until,
  files,
  bytes = 0,
}: ResultOf<'list'>['volumes'][number]): string {
  const last = files === undefined ? 'is damaged' : `has ${counted(files, 'file')}, ${megabytes(bytes)}`;
  return `  ${volume}: ${counted(snapshots, 'snapshot')} from ${timeText(from)} to ${timeText(until)}; the last ${last}`;
}

export async function backupNow(options: BackupNowOptions, context: CommandContext): Promise<number> {
  const request = { takesOver: options.takeOver === true };
  const { id, time, startedAt, gtid, bytes, volumes } = await withAccess(
    options,
    context,
    async (access, progress) => {
      const target = progress.targetOf(options);
      using _ = tellOfLockWaits(target, target.notify);
      return {
        ...(await access.run('base', request, progress.show)),
        volumes: await access.run('snapshots', {}, progress.show).catch((error: unknown) => {
          throw new OperationError(`the base backup is stored, but not every volume: ${messageOf(error)}`);
        }),
      };
    },
  );
  const lines = [
    `The base backup ${id} is stored: ${megabytes(bytes)} in ${duration(time - startedAt)}.`,
    ...volumes.map(describeSnapshot),
  ];
  if (options.json === true) printJson(context, { id, time, gtid, bytes, volumes });
  else print(context, lines.join('\n'));
  return 0;
}

function describeSnapshot({ volume, files, bytes, changing }: ResultOf<'snapshots'>[number]): string {
  const warning =
    changing === 0 ? '' : ` ${counted(changing, 'file')} kept changing, and may be inconsistent.`;
  return `The volume ${volume} is stored: ${counted(files, 'file')}, ${megabytes(bytes)}.${warning}`;
}

/** @returns 0 when the restore has worked and no difference was found, 1 otherwise */
export async function backupVerify(options: KeyOptions, context: CommandContext): Promise<number> {
  const source = { identities: await readIdentities(options, context) };
  const began = performance.now();
  const result = await withAccess(options, context, (access, { show }) =>
    access.run('verify', { source }, show),
  );
  const { time: _, verifiedAt: __, ...found } = result;
  const passed = result.problem === undefined;
  const durationMs = Math.round(performance.now() - began);
  if (options.json === true)
    printJson(context, { passed, verified: isVerified(result), ...found, durationMs });
  else print(context, describeVerification(result).join('\n'), passed ? 'stdout' : 'stderr');
  return passed ? 0 : EXIT_FAILED;
}

export async function backupKey(options: CommonOptions, context: CommandContext): Promise<number> {
  const access = await (await connect(targetOf(options, context))).backup();
  const key = await access.run('key', {});
  if (options.json === true) printJson(context, { key });
  else print(context, key);
  await access
    .noteKeyExported()
    .catch((error: unknown) =>
      print(context, `warning: the reminder to save the key stays: ${messageOf(error)}`, 'stderr'),
    );
  return 0;
}
