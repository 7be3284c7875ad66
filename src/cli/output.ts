/** Exit codes and output: text for people, and one line of JSON for programs. */
import type { ShownStatus } from '../controller/control.ts';
import type { CommonOptions, VerbContext } from './verb.ts';

/** Exit code 1 is a failure of a valid request, and 2 is a mistake that the user can fix. */
export const EXIT_FAILED = 1;
export const EXIT_USER = 2;
/** `controller` exits with this code when another controller already runs the application. */
export const EXIT_TAKEN = 3;
/** `migrate lint` exits with this code when it found no error, but could not try every statement. */
export const EXIT_UNTRIED = 3;

export function print(context: VerbContext, text: string, to: 'stdout' | 'stderr' = 'stdout'): void {
  context[to].write(`${text}\n`);
}

export function warn(context: VerbContext, text: string): void {
  print(context, `warning: ${text}`, 'stderr');
}

export function printJson(context: VerbContext, value: unknown): void {
  context.stdout.write(`${JSON.stringify(value)}\n`);
}

/** Lists what keeps an application from being ready, and the command to run next. */
export function describeProblems(status: ShownStatus, options: CommonOptions = {}): string {
  const { problem = '' } = status;
  const others = status.waiting.filter(({ reason }) => !problem.includes(reason));
  const lines = others.map(({ part, reason }) => `  ${part}: ${reason}`);
  const failing = status.services.find((service) => service.ready < service.wanted)?.name;
  const next =
    failing === undefined || status.migrations.state === 'running'
      ? 'holdfast status'
      : `holdfast logs ${failing}`;
  return [
    'Not everything is ready:',
    ...(problem === '' ? [] : [problem]),
    ...lines,
    `See: ${next}${placeFlags(options)}`,
  ].join('\n');
}

/** Returns the flags that point another command at the same target, such as ` --context prod --namespace shop`. */
export function placeFlags({ context, namespace }: CommonOptions): string {
  if (context === undefined) return '';
  return ` --context ${context}${namespace === undefined ? '' : ` --namespace ${namespace}`}`;
}
