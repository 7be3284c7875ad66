/**
 * Continuous load for drills, which runs until it is stopped and records every request. Requests are scheduled by the
 * clock, as in a stage.
 */
import { sleep } from '@holdfast/base';
import { machineTime, type RequestRecord } from '../request-record.ts';
import type { UserGroup } from './user-group.ts';

export interface ContinuousLoad {
  /** Resolves with all requests once the last one has finished. */
  readonly history: Promise<readonly RequestRecord[]>;
  /** Stops scheduling requests. */
  end(): void;
}

export function startContinuousLoad(group: UserGroup, users: number): ContinuousLoad {
  const over = new AbortController();
  return { history: historyOf(group, users, over.signal), end: () => over.abort() };
}

async function historyOf(
  group: UserGroup,
  users: number,
  over: AbortSignal,
): Promise<readonly RequestRecord[]> {
  const { think } = group.scenario.users;
  const gap = think / Math.max(1, group.shareOf(users));
  const history: RequestRecord[] = [];
  const underWay = new Set<Promise<void>>();
  for (let due = machineTime() + gap; !over.aborted; due += gap) {
    const pause = due - machineTime();
    if (pause > 0) await sleep(Math.ceil(pause), over);
    const asked = group.actInTurn(users, due).then((requests) => {
      underWay.delete(asked);
      history.push(...requests);
    });
    underWay.add(asked);
  }
  await Promise.all(underWay);
  return history;
}
