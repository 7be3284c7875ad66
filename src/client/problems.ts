/** Describes why an application is not ready. Pure. */
import { saveKeyAdvice, UNSAVED_KEY } from '../backup/messages.ts';
import type { AppStatus } from '../controller/control.ts';
import type { Target } from './app-client.ts';

type ClusterFlags = Pick<Target, 'context' | 'namespace'>;

/** Lists what keeps an application from being ready, and the command to run next. */
export function describeProblems(status: AppStatus, options: ClusterFlags = {}): string {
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
    `See: ${next}${targetFlags(options)}`,
  ].join('\n');
}

/** Returns the flags that point another command at the same target, such as ` --context prod --namespace shop`. */
export function targetFlags({ context, namespace }: ClusterFlags): string {
  if (context === undefined) return '';
  return ` --context ${context}${namespace === undefined ? '' : ` --namespace ${namespace}`}`;
}

/** Returns the reminder to save the backup key, until it has been exported. */
export function keyReminder({ name, backup }: AppStatus, options: ClusterFlags = {}): string | undefined {
  if (backup?.keyExported !== false) return undefined;
  return `warning: ${UNSAVED_KEY}. ${saveKeyAdvice(name, targetFlags(options))}`;
}
