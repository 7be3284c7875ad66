/** Does what the output of a command recommends, as a user would who knows nothing else. */
import assert from 'node:assert/strict';
import type { Result } from '@holdfast/machine/testing/app-folder';

/** These only show something, or are reminders that come with any output. */
const CHANGES_NOTHING = /^holdfast (logs|dashboard|doctor|status|backup key|\w+ (status|list))\b/;
const MOST_COMMANDS = 5;

/** Returns the first command that the output recommends, as a line for the shell. */
export function adviceIn(output: string, asked: string): string | undefined {
  if (/\badd --yes\b/i.test(output) && !asked.includes('--yes')) return `${asked} --yes`;
  // Helm quotes the output of a hook, with its line breaks.
  const lines = output.replaceAll('\\n', '\n');
  return [
    ...lines.matchAll(/(?:`|: |^ +|\b[Rr]un )(holdfast [a-z](?:[^`"\n,;.]|\.(?=\S)|(?<=--context )\.)*)/gm),
  ]
    .map(([, line = '']) => line.trim())
    .find((line) => !CHANGES_NOTHING.test(line));
}

/**
 * Follows the advice of a command that has stopped, until one succeeds.
 * @throws if there is none, or it leads in a circle
 */
export async function followAdvice(
  asked: string,
  stopped: Result,
  run: (line: string) => Promise<Result>,
): Promise<void> {
  const tried = [asked];
  for (let result = stopped; result.code !== 0; result = await run(tried.at(-1) ?? '')) {
    const output = result.stdout + result.stderr;
    const advice = adviceIn(output, tried.at(-1) ?? '');
    const story = `${tried.join(', then ')}:\n${output}`;
    assert.ok(advice !== undefined, `no advice after ${story}`);
    assert.ok(!tried.includes(advice) && tried.length < MOST_COMMANDS, `the advice is a circle: ${story}`);
    tried.push(advice);
  }
}
