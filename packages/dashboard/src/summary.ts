/** Condenses the problems for the page's header and its list. Pure. */
import type { Problem } from '@holdfast/engine/status';
import type { Snapshot } from './view.ts';

/** The status's own state says whether a change is finished, which is `changing` in an outage and `ready` without backups. */
export function overallState({ status, problems }: Pick<Snapshot, 'status' | 'problems'>): string {
  if (problems.some(({ kind }) => kind === 'stale-status')) return 'unknown';
  if (problems.some(({ effect }) => effect !== undefined)) return 'outage';
  if (status.state === 'failing') return 'failing';
  return problems.some(({ severity }) => severity === 'failing') ? 'degraded' : status.state;
}

/** Returns one entry for all that a service waits for. A canary's waits are left to its card. */
export function withFoldedWaits(problems: readonly Problem[]): Problem[] {
  const waits = problems.filter(({ kind, command }) => kind === 'wait' && !command.startsWith('rollout '));
  const folded = [...Map.groupBy(waits, ({ scope }) => scope).values()].flatMap(([first, ...others]) =>
    first === undefined ? [] : [{ ...first, symptoms: [...first.symptoms, ...others] }],
  );
  return problems.flatMap((problem) =>
    problem.kind === 'wait'
      ? folded.filter(({ scope }) => waits.find((one) => one.scope === scope) === problem)
      : [problem],
  );
}
