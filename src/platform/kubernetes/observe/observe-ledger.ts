/** Converts the ledger's pods into an observation. Pure. */
import { defined } from '../../../base/defined.ts';
import type { App } from '../../../app/model.ts';
import type { LedgerObservation } from '../../observation.ts';
import { ANNOTATIONS, namesOf } from '../objects/names.ts';
import type { ConfigMap, Deployment, Pod } from './kinds.ts';
import { podProblem } from './pod-problem.ts';

/** @param pods all pods of the application */
export function observeLedger(
  { name, ledger }: App,
  deployment: Deployment | undefined,
  pods: readonly Pod[],
  checkpoints: ConfigMap | undefined,
): LedgerObservation | undefined {
  if (ledger === undefined) return undefined;
  const address = `${namesOf(name).ledger}:80`;
  // The standby stays ready when the leader halts, so the Deployment does not show a halt.
  const halt = checkpoints?.metadata.annotations?.[ANNOTATIONS.ledgerHalt];
  if (halt !== undefined) return { state: 'failed', address, problem: halt };
  if ((deployment?.status?.availableReplicas ?? 0) > 0) return { state: 'ready', address };
  const own = pods.filter((pod) => pod.metadata.labels?.['app.kubernetes.io/name'] === 'ledger');
  const problem = own.map((pod) => podProblem(pod, new Set())?.text).find((text) => text !== undefined);
  return { state: 'starting', address, ...defined({ problem }) };
}
