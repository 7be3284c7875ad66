/** Has the differing servers clone the primary, one at a time. The standby goes last, once another server has replaced it. */
import { randomUUID } from 'node:crypto';
import { restartDelay } from '@holdfast/base';
import { mayDiffer, type ComparisonRecord } from './comparison-record.ts';
import { basisOf, type ComparisonState } from './comparison-state.ts';
import { withRepaired, withRepairGivenUp } from './record-changes.ts';

/** How long a repair waits for a server that is starting, gone, or still the standby, in ms. */
const PATIENCE = 30_000;
/** On Galera any schema change aborts a clone, so a failed one is tried again. */
const MOST_FAILURES = 5;
const BACKOFF = { first: 2_000, most: 30_000 };

export class RepairOrders {
  readonly #state: ComparisonState;
  readonly #failures = new Map<string, number>();
  #nextAt = 0;
  #waitsSince: number | undefined;

  constructor(state: ComparisonState) {
    this.#state = state;
  }

  async reconcile(): Promise<void> {
    const state = this.#state;
    if (state.record.repair !== undefined) return this.#follow(state.record.repair);
    if (this.#due().length === 0) {
      this.#waitsSince = undefined;
      return;
    }
    if (state.clock() < this.#nextAt || (await state.isMigrating())) return;
    const server = this.#next();
    const runId = server === undefined ? undefined : state.survey.peer(server).runId;
    if (server === undefined || runId === undefined) return;
    this.#waitsSince = undefined;
    state.record = { ...state.record, repair: { id: randomUUID(), server, life: runId } };
    state.log(`has ${server} clone its data, because the two differ`, 'warn');
  }

  #due(): string[] {
    const state = this.#state;
    const { differences } = state.record;
    return state.survey.ready.filter((id) =>
      differences.some((one) => one.server === id && one.isToRepair && one.basis === basisOf(state, id)),
    );
  }

  /** A clone blocks the choice of a standby, and can hang a Galera donor while another server joins. */
  #next(): string | undefined {
    const { lease, record, survey, others } = this.#state;
    const due = this.#due();
    const server = due.find((id) => id !== lease.standby?.id) ?? due[0];
    const hasSuccessor = survey.ready.some((id) => !mayDiffer({ comparison: record }, id));
    const isEarly =
      lease.standby === null ||
      (server === lease.standby.id && hasSuccessor) ||
      others().some((id) => survey.peer(id).state === 'starting');
    return isEarly && !this.#hasWaited() ? undefined : server;
  }

  #hasWaited(): boolean {
    const now = this.#state.clock();
    this.#waitsSince ??= now;
    return now - this.#waitsSince > PATIENCE;
  }

  #follow({ id, server, life }: NonNullable<ComparisonRecord['repair']>): void {
    const state = this.#state;
    const peer = state.survey.peer(server);
    const { kept, problem } = peer.repair?.id === id ? peer.repair : {};
    const isBack = peer.state === 'ready' && peer.runId !== life;
    if (problem !== undefined) this.#failed(server, problem);
    else if (isBack && kept !== undefined) {
      this.#failures.delete(server);
      state.record = withRepaired(state.record, { server, kept, at: Date.now() });
      state.log(`${server} agrees with the primary again, and keeps its former data in ${kept}`);
    } else if (isBack || this.#isGone(peer.state)) state.record = { ...state.record, repair: undefined };
  }

  #isGone(now: string): boolean {
    if (now === 'ready' || now === 'starting') this.#waitsSince = undefined;
    return now !== 'ready' && now !== 'starting' && this.#hasWaited();
  }

  #failed(server: string, problem: string): void {
    const state = this.#state;
    const failures = (this.#failures.get(server) ?? 0) + 1;
    this.#failures.set(server, failures % MOST_FAILURES);
    this.#nextAt = state.clock() + restartDelay(failures % MOST_FAILURES, BACKOFF);
    state.log(`the repair of ${server} has failed: ${problem}`, 'warn');
    state.record =
      failures < MOST_FAILURES
        ? { ...state.record, repair: undefined }
        : withRepairGivenUp(state.record, server, problem);
  }
}
