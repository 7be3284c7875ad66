/** Lets a command that has run migrations end only when the archive has their values. */
import { connect } from '@holdfast/client';
import { inexactSentence } from '@holdfast/backup/status';
import type { Status } from '@holdfast/engine/status';
import { targetOf, type CommandContext, type CommonOptions } from '../command.ts';
import { print } from '../display/output.ts';

/** The command says what it is waiting for after this many ms. */
const SILENCE_MS = 2_500;

/**
 * Waits a bounded time for a base backup that is owed. A release never fails or waits long for its backups.
 * @returns the status with the backup process's latest findings
 */
export async function settleBackup<Known extends Status>(
  status: Known,
  options: CommonOptions,
  context: CommandContext,
): Promise<Known> {
  const { backup } = status;
  if (backup === undefined || backup.state === 'failed' || status.state !== 'ready') return status;
  const say = (text: string): void => print(context, text, 'stderr');
  const notice = setTimeout(
    () => say('backup: waiting for a base backup that has the schema changes'),
    SILENCE_MS,
  );
  try {
    const { inexact, omitted } = await (
      await (await connect(targetOf(options, context))).backup()
    ).run('settle', {});
    if (inexact !== undefined) say(`warning: ${inexactSentence(inexact)}`);
    const { omitted: _, ...others } = backup;
    return { ...status, backup: omitted === undefined ? others : { ...others, omitted } };
  } catch {
    // The user may not be permitted to reach the backup pod, which takes the base backup all the same.
    return status;
  } finally {
    clearTimeout(notice);
  }
}
