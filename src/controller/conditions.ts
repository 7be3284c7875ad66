/**
 * Derives an App's conditions in the terms of kstatus (sigs.k8s.io/cli-utils/pkg/kstatus), which Helm, Argo CD and
 * `kubectl wait` use to decide whether a resource is ready. Each message says what is the case and, if a person must
 * act, what to do. Pure.
 */
import { needsOperator } from '../database/recovery/data-report.ts';
import { isMismatchProblem } from '../database/server/data-record.ts';
import type { Status } from '../platform/status.ts';
import { healthConditions } from './health-conditions.ts';
import type { ReconcileResult } from './reconcile.ts';
import type { StatusCondition } from './status-condition.ts';

/** The maximum length of a message. The API server accepts up to 32 KiB. */
const LONGEST = 4_000;

/**
 * Returns the conditions for a reconciliation, which may have no status.
 * @param paused whether the controller changes nothing
 */
export function conditionsOf(result: ReconcileResult, paused: boolean): StatusCondition[] {
  const { status, refused } = result;
  const stalled = stalledBy(result);
  const isReady = stalled === undefined && status?.state === 'ready';
  const waits = status === undefined ? 'waits for what it is to bring about' : waitingWords(status);
  return [
    condition(
      'Ready',
      isReady,
      isReady ? ['Ready', readyWords(status)] : (stalled ?? unready(waits, paused)),
    ),
    reconciling(!paused && !isReady && stalled === undefined, waits, paused),
    condition('Stalled', stalled !== undefined, stalled ?? ['Progressing', 'nothing stands in the way']),
    ...(refused === undefined
      ? []
      : [condition('RolledBack', true, ['NotReadyInTime', rolledBack(refused)])]),
    ...healthConditions(result).map((side) => ({ ...side, message: side.message.slice(0, LONGEST) })),
  ];
}

/** `kubectl get app -o wide` shows this message and no other. */
function readyWords({ redundancy = [] }: Status): string {
  return redundancy.length === 0
    ? 'everything is as wanted'
    : `it serves, with less redundancy: ${redundancy.join('; ')}`;
}

function reconciling(isSo: boolean, waits: string, paused: boolean): StatusCondition {
  if (isSo) return condition('Reconciling', true, ['Progressing', waits]);
  return condition('Reconciling', false, [
    'Settled',
    paused ? 'paused: nothing is changed' : 'nothing is under way',
  ]);
}

type Words = readonly [reason: string, message: string];

function condition(type: StatusCondition['type'], isSo: boolean, [reason, message]: Words): StatusCondition {
  return { type, status: isSo ? 'True' : 'False', reason, message: message.slice(0, LONGEST) };
}

function unready(waits: string, paused: boolean): Words {
  return paused ? ['Paused', `paused: nothing is changed. ${waits}`] : ['Progressing', waits];
}

/** Returns the reason for a problem that waiting will not fix. */
function stalledBy(result: ReconcileResult): Words | undefined {
  const { problem = '' } = result.status?.database ?? {};
  const isAboutData = isMismatchProblem(problem) || needsOperator(problem);
  return isAboutData
    ? ['DataMismatch', `database: ${problem}`]
    : (stalledRelease(result) ?? stalledInstances(result));
}

function stalledInstances({ unready }: ReconcileResult): Words | undefined {
  if (unready === undefined) return undefined;
  return ['InstanceUnready', `${unready}\nSee why: holdfast logs. To replace it: holdfast restart`];
}

function stalledRelease({
  status,
  problem,
  lacksSecret,
  refused,
  stuck,
  denied,
}: ReconcileResult): Words | undefined {
  const remedy =
    lacksSecret === true ? 'Make the Secret with all that it needs, or change the spec' : 'Change the spec';
  if (problem !== undefined) return ['InvalidSpec', `${problem}\n${remedy}; what was in force goes on.`];
  if (refused !== undefined) return ['RolledBack', rolledBack(refused)];
  if (status?.migrations.state === 'held')
    return [
      'MigrationFailed',
      `${status.migrations.problem ?? 'a migration failed'}\n` +
        'New instances wait, running ones go on. Correct the migration and deploy it, or try again: holdfast migrate run',
    ];
  if (denied !== undefined)
    return ['Denied', `${denied}\nThe cluster does not take it, so it is left out; everything else goes on.`];
  if (stuck !== undefined)
    return ['NotReadyInTime', `${stuck}\nMend it and deploy it again; see: holdfast logs`];
  return undefined;
}

function rolledBack(reason: string): string {
  return `${reason}. What was ready before is in force again, until the spec changes.`;
}

function waitingWords({ waiting }: Status): string {
  if (waiting.length === 0) return 'is being brought to what is wanted';
  return waiting.map(({ part, reason }) => `${part}: ${reason}`).join('; ');
}
