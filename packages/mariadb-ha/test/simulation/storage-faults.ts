/**
 * A volume or the lease comes back empty, older, from another installation or corrupt, alone or together with a crash of other members.
 * As the fault model says, there is one such fault at a time: the next one waits until every member has all acknowledged writes again.
 */
import { NO_LEASE, type DatabaseLease } from '../../src/cluster/lease.ts';
import type { Random } from '@holdfast/testing/random';
import type { SimulatedAgent } from './simulated-agent.ts';
import { SimulatedData, type Transaction } from './simulated-data.ts';
import type { SimulatedLease } from './simulated-lease.ts';

export interface StorageParts {
  readonly random: Random;
  readonly agents: readonly SimulatedAgent[];
  readonly store: SimulatedLease;
  /** Returns the highest-numbered acknowledged write. */
  readonly latest: () => Transaction | undefined;
}

interface Snapshot {
  readonly lease: DatabaseLease;
  readonly volumes: readonly SimulatedData[];
}

export class StorageFaults {
  readonly #parts: StorageParts;
  readonly #snapshots: Snapshot[] = [];
  #last:
    | { readonly isOfLease: boolean; readonly latest: Transaction | undefined; readonly version: number }
    | undefined;
  count = 0;

  constructor(parts: StorageParts) {
    this.#parts = parts;
  }

  /** One bad volume never needs an operator. A bad lease may. */
  get mayNeedOperator(): boolean {
    return this.#last?.isOfLease === true;
  }

  takeSnapshot(): void {
    const { agents, store } = this.#parts;
    this.#snapshots.push({ lease: store.lease, volumes: agents.map(({ data }) => data.snapshot()) });
  }

  /** @returns a description of the fault, or undefined while the database has not recovered from the last one */
  inject(agent: SimulatedAgent, what: 'volume' | 'lease'): string | undefined {
    const { random, agents, store, latest } = this.#parts;
    if (!this.#isOvercome()) return undefined;
    this.count += 1;
    this.#last = { isOfLease: what === 'lease', latest: latest(), version: store.lease.version };
    // A snapshot from a moment ago lacks only writes beyond the position in the lease.
    const snapshot = random.pick([random.pick(this.#snapshots), ...this.#snapshots.slice(-1)]);
    const crashed = random.pick([[], [random.pick(agents)], agents]);
    for (const one of crashed) one.kill();
    const kind = what === 'lease' ? this.#spoilLease(snapshot) : this.#spoilVolume(agent, snapshot);
    return `its ${what} is ${kind}; crashed with it: ${crashed.map(({ address }) => address.id).join(' ')}`;
  }

  #spoilVolume(agent: SimulatedAgent, { volumes }: Snapshot): string {
    const older =
      volumes[agent.number - 1]?.snapshot().loseUnsynced(this.#parts.random) ?? new SimulatedData();
    const kinds = {
      empty: new SimulatedData(),
      older,
      foreign: SimulatedData.foreign(agent.data.log.length + this.#parts.random.pick([-5, 500])),
      corrupt: Object.assign(agent.data.snapshot(), { isCorrupt: true }),
    };
    const [kind, data] = this.#parts.random.pick(Object.entries(kinds));
    agent.kill();
    agent.data = data;
    return kind;
  }

  #spoilLease({ lease: older }: Snapshot): string {
    const { store, random } = this.#parts;
    const foreign = {
      ...older,
      history: 'another',
      alone: false,
      standby: null,
      epoch: 900,
      version: 90_000,
    };
    const [kind, lease] = random.pick(Object.entries({ empty: NO_LEASE, older, foreign }));
    store.replace(lease);
    return kind;
  }

  #isOvercome(): boolean {
    const { agents, store } = this.#parts;
    const { state, standby, history, version, epoch } = store.lease;
    const { latest, version: before = 0 } = this.#last ?? {};
    const isIntact = ({ data, server }: SimulatedAgent): boolean =>
      server?.isAlive === true &&
      data.history === history &&
      data.epoch === epoch &&
      !data.isCorrupt &&
      !data.hasGap &&
      (latest === undefined || data.has(latest));
    return state === 'active' && standby !== null && version > before && agents.every(isIntact);
  }
}
