/** Asks before a command destroys something. */
import { createInterface } from 'node:readline/promises';
import { UserError } from '@holdfast/base';
import type { CommandContext } from './command.ts';

export async function requireConsent(
  { stderr: output, interrupted: signal }: CommandContext,
  question = 'Restore?',
  refusal = 'nothing was restored',
): Promise<void> {
  if (!process.stdin.isTTY) throw new UserError(`${refusal}. To go on, add --yes`);
  const terminal = createInterface({ input: process.stdin, output });
  const answer = await terminal.question(`${question} [y/N] `, { signal }).catch(() => '');
  terminal.close();
  if (!/^y(es)?$/i.test(answer.trim())) throw new UserError(refusal);
}
