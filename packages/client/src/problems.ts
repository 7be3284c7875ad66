/** Describes why an application is not ready. Pure. */
import { saveKeyAdvice, UNSAVED_KEY } from '@holdfast/backup/status';
import { withTargetFlags } from '@holdfast/base';
import { shellWord, timeText } from '@holdfast/base/text';
import {
  affectsReadiness,
  isFault,
  problemsOf,
  problemText,
  withoutAcknowledged,
  type AppStatus,
} from '@holdfast/engine/status';
import type { Target } from './app-client.ts';

type ClusterFlags = Pick<Target, 'context' | 'namespace' | 'values'>;

/** Lists what keeps an application from being ready, and the command to run next. */
export function describeProblems(status: AppStatus, options: ClusterFlags = {}): string {
  const problems = problemsOf(status).filter(affectsReadiness);
  const next = `holdfast ${problems.find(isFault)?.command ?? 'status'}`;
  const text = ['Not everything is ready:', ...problems.map((one, index) => problemText(one, index))].join(
    '\n',
  );
  return `${withTargetFlags(text, targetFlags(options))}\nSee: ${next}${targetFlags(options)}`;
}

/** Returns the flags that point another command at the same target, such as ` --context prod --namespace shop`. */
export function targetFlags({ context, namespace, values = [] }: ClusterFlags): string {
  if (context === undefined) return '';
  // Without its values files, a recommended `deploy` or `restore` would apply another configuration.
  const files = values.map((file) => ` --values ${shellWord(file)}`).join('');
  return ` --context ${context}${namespace === undefined ? '' : ` --namespace ${namespace}`}${files}`;
}

/** Returns what the user has to do about maintenance, the secrets, the backup key and the tables that are not backed up. None of it keeps the application from being ready. */
export function backupWarnings(status: AppStatus, options: ClusterFlags = {}): string[] {
  const { name, backup } = withoutAcknowledged(status);
  const { keyExported, secretsLost, omitted = [] } = backup ?? {};
  const flags = targetFlags(options);
  return [
    ...(secretsLost === undefined
      ? []
      : [
          `warning: the Secret ${name}-generated was missing, so the services have new values. To get the former ones back: ` +
            `holdfast restore --secrets --to ${timeText(secretsLost)}${flags}`,
        ]),
    ...(status.maintenance === undefined
      ? []
      : [`warning: maintenance is on. To serve users again: holdfast maintenance off${flags}`]),
    ...omitted.map((line) => `warning: ${line}`),
    ...(keyExported === false ? [`warning: ${UNSAVED_KEY}. ${saveKeyAdvice(name, flags)}`] : []),
  ];
}
