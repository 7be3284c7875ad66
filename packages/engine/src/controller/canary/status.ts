/** Reports a service's canary in the status. Pure. */
import { defined } from '@holdfast/base';
import { percentile, total } from '@holdfast/base/metrics';
import { PREVIEW_HEADER } from '@holdfast/router/config';
import type { RolloutStatus } from '../../platform/rollout-status.ts';
import type { ServiceStatus } from '../../platform/status.ts';
import { canaryOf, isRolledBack, isUnderWay } from '../../scaling/canary/canary.ts';
import type { VersionTraffic } from '../../scaling/canary/traffic.ts';
import { stageOf } from '../../scaling/canary/verdict.ts';
import { previewTokens } from './watch.ts';
import type { PhaseInput } from '../phase.ts';
import { describeCanary, judgeCanaries, type JudgedCanary } from './phase.ts';

/** The verdicts outlast the canary, so that a command that follows it cannot miss the last one. */
export function canaryStatus(name: string, input: PhaseInput): Pick<ServiceStatus, 'rollout' | 'verdicts'> {
  return defined({
    rollout: rolloutOf(name, input),
    verdicts: canaryOf(input.desired.canaries, name)?.verdicts,
  });
}

function rolloutOf(name: string, input: PhaseInput): RolloutStatus | undefined {
  const judged = judgeCanaries(input).find(({ service }) => service.name === name);
  if (judged === undefined) return undefined;
  const { canary, service } = judged;
  const comparison = input.evidence?.get(name)?.comparison;
  return {
    state: stateOf(judged),
    share: canary.share,
    steps: service.rollout?.steps ?? [],
    since: canary.since,
    stage: stageOf(canary),
    message: describeCanary(judged),
    ...(isUnderWay(canary) && { preview: `${PREVIEW_HEADER}: ${previewTokens(input.desired.canaries)}` }),
    stable: figuresOf(canary.stableIds, comparison?.stable),
    canary: figuresOf(canary.canaryIds, comparison?.canary),
  };
}

function stateOf({ canary, verdict }: JudgedCanary): RolloutStatus['state'] {
  if (isRolledBack(canary)) return 'aborted';
  if (verdict?.kind === 'pause') return 'paused';
  return canary.phase === 'serving' || canary.phase === 'promoted' ? canary.phase : 'starting';
}

function figuresOf(
  instances: readonly string[],
  traffic: VersionTraffic | undefined,
): RolloutStatus['stable'] {
  const { requests = 0, errors = 0, latency = [] } = traffic ?? {};
  const ms = (percent: number): number => Math.ceil(percentile(latency, percent));
  return {
    instances,
    requests,
    errors,
    ...(total(latency) > 0 && { p50: ms(50), p95: ms(95), p99: ms(99) }),
  };
}
