/**
 * Derives an App's conditions in the terms of kstatus (sigs.k8s.io/cli-utils/pkg/kstatus), which Helm, Flux and
 * `kubectl wait` use to decide whether a resource is ready. Each message says what is the case and, if a person must
 * act, what to do. Pure.
 */
import { isEmptyStartRefusal, NOT_REPLACED_YET, NOT_RESTORED_YET } from '@holdfast/backup/status';
import { defined, withTargetFlags } from '@holdfast/base';
import { firstLine, withoutQuotes } from '@holdfast/base/text';
import { isDataLost } from '@holdfast/mariadb-ha/status';
import { isHoldReason } from '@holdfast/mariadb/tables';
import type { Status } from '../platform/status.ts';
import { healthConditions } from './health-conditions.ts';
import { problemsOf } from './problems/find-problems.ts';
import { affectsReadiness } from './problems/order-problems.ts';
import { causeText, headline } from './problems/problem-text.ts';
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
  const waits = waitingMessage(status);
  return [
    condition(
      'Ready',
      isReady,
      isReady ? ['Ready', readyMessage(status)] : afterOutage(stalled ?? unready(waits, paused), status),
    ),
    reconciling(!paused && !isReady && stalled === undefined, waits, paused),
    condition('Stalled', stalled !== undefined, stalled ?? ['Progressing', 'nothing is blocking it']),
    ...(refused === undefined
      ? []
      : [condition('RolledBack', true, ['NotReadyInTime', rolledBack(refused)])]),
    ...healthConditions(result).map((side) => ({ ...side, message: side.message.slice(0, LONGEST) })),
  ];
}

/**
 * Dashboards and GitOps tools copy conditions to places with more readers, so those get no quote. `deploy` still has to show the output
 * of a release whose pods are gone, so the whole message of a stall is kept beside them.
 * @param flags point the recommended commands at the App
 */
export function published(
  all: readonly StatusCondition[],
  flags = '',
): {
  readonly conditions: StatusCondition[];
  readonly stalledBecause?: string;
} {
  const hasQuotes = ({ message }: StatusCondition): boolean => withoutQuotes(message) !== message;
  const conditions = all.map((one) => ({
    ...one,
    message: withTargetFlags(
      hasQuotes(one) ? `${withoutQuotes(one.message)}\n${WHOLE_TEXT}` : one.message,
      flags,
    ),
  }));
  const stall = all.find((one) => one.type === 'Stalled' && hasQuotes(one));
  return { conditions, ...defined({ stalledBecause: stall && withTargetFlags(stall.message, flags) }) };
}

const WHOLE_TEXT = 'For the whole text: holdfast status';

/** `kubectl get app -o wide` shows this message and no other. */
function readyMessage({ redundancy = [], idle, maintenance }: Status): string {
  if (maintenance !== undefined) return 'maintenance is on, so users get its page';
  if (idle !== undefined) return `${idle}, so no service runs`;
  return redundancy.length === 0
    ? 'everything is in the desired state'
    : `serving with reduced redundancy: ${redundancy.join('; ')}`;
}

function reconciling(isSo: boolean, waits: string, paused: boolean): StatusCondition {
  if (isSo) return condition('Reconciling', true, ['Progressing', waits]);
  return condition('Reconciling', false, [
    'Settled',
    paused ? 'paused: nothing is changed' : 'no change is in progress',
  ]);
}

type ReasonAndMessage = readonly [reason: string, message: string];

function condition(
  type: StatusCondition['type'],
  isSo: boolean,
  [reason, message]: ReasonAndMessage,
): StatusCondition {
  return { type, status: isSo ? 'True' : 'False', reason, message: message.slice(0, LONGEST) };
}

function unready(waits: string, paused: boolean): ReasonAndMessage {
  return paused ? ['Paused', `paused: nothing is changed. ${waits}`] : ['Progressing', waits];
}

/** Returns the reason for a problem that waiting will not fix. */
function stalledBy(result: ReconcileResult): ReasonAndMessage | undefined {
  const { problem = '' } = result.status?.database ?? {};
  if (isEmptyStartRefusal(problem)) return ['AwaitsRestore', `database: ${problem}`];
  return isDataLost(problem)
    ? ['DataMismatch', `database: ${problem}`]
    : (stalledRelease(result) ?? stalledInstances(result));
}

function stalledInstances({ unready, refusedPods }: ReconcileResult): ReasonAndMessage | undefined {
  if (refusedPods !== undefined)
    return [
      'PodRefused',
      `${refusedPods}\nDeploy a corrected file, or remove the cause: Kubernetes keeps trying.`,
    ];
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
}: ReconcileResult): ReasonAndMessage | undefined {
  const remedy =
    lacksSecret === true ? 'Create the Secret with all required keys, or change the spec' : 'Change the spec';
  if (problem !== undefined)
    return ['InvalidSpec', `${problem}\n${remedy}; the active version keeps running.`];
  if (refused !== undefined) return ['RolledBack', rolledBack(refused)];
  if (status?.migrations.state === 'held') return heldMigrations(status.migrations.problem);
  if (denied !== undefined)
    return ['Denied', `${denied}\nThe cluster denied it, so it is skipped; everything else continues.`];
  if (stuck !== undefined)
    return ['NotReadyInTime', `${stuck}\nFix it and deploy it again; see: holdfast logs`];
  return undefined;
}

/** The hold of a restore has its own instruction. */
function heldMigrations(problem = 'a migration failed'): ReasonAndMessage {
  if ([NOT_RESTORED_YET, NOT_REPLACED_YET].includes(problem)) return ['AwaitsRestore', problem];
  const advice =
    '\nNew instances wait, and running ones keep serving. Fix the migration and deploy it, or try again: holdfast migrate run';
  return ['MigrationFailed', isHoldReason(problem) ? problem : problem + advice];
}

function rolledBack(reason: string): string {
  return `${reason}. The last known good version is active again, until the spec changes.\nCorrect the file, or restore the previous one, and give it to the cluster: holdfast deploy`;
}

function waitingMessage(status: Status | undefined): string {
  if (status === undefined) return 'waiting for a usable spec';
  const texts = problemsOf(status)
    .filter(affectsReadiness)
    .flatMap((one, index) => [causeText(one, index), ...one.symptoms.map(headline)]);
  return texts.join('; ') || 'being reconciled';
}

/** A stall can last for days, and must not hide an outage that begins meanwhile. */
function afterOutage([reason, message]: ReasonAndMessage, status: Status | undefined): ReasonAndMessage {
  const first = status && problemsOf(status).find(({ kind }) => kind !== 'node');
  if (first?.effect === undefined) return [reason, message];
  const isNamed = message.includes(first.kind === 'service-down' ? first.part : firstLine(first.reason));
  return [reason, isNamed ? message : `${headline(first)}\n${message}`];
}
