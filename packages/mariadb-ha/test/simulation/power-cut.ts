/** Kills all members of a simulated database, one after another. The first may be back before the last dies. */
import type { VirtualTime } from '@holdfast/testing/virtual-time';
import type { Random } from '@holdfast/testing/random';
import type { SimulatedLease } from './simulated-lease.ts';

/** The longest pauses between two kills, in ms. */
const PAUSES = [0, 20, 300, 2_000];
/** How long a kill waits for the next step of a failover, and how late it may then be, in ms. */
const NEXT_STEP = 2_000;
const LATE = 15;
/** How long the members may recover before the next cut, in ms. */
const CALM = [300, 1_500, 5_000];

export interface Victim {
  readonly address: { readonly id: string };
  readonly server: { kill(): void } | undefined;
  /** Kills the agent, and with it its server. */
  kill(): void;
  /** Also loses what the host has not synced, where that differs from a kill. */
  crashHost?(): void;
}

export interface PowerCutParts {
  readonly time: VirtualTime;
  readonly random: Random;
  readonly store: SimulatedLease;
  readonly say: (line: string) => void;
}

/**
 * Resolves when the next cut is due. Half of the kills follow a change of roles in the lease at once, because the states between
 * two such changes are too short to be hit by chance.
 */
export async function cutPower(parts: PowerCutParts, members: readonly Victim[]): Promise<void> {
  const { time, random, store, say } = parts;
  const roles = (): string => `${store.lease.epoch} ${store.lease.state} ${store.lease.standby?.life}`;
  const pause = (ms: number, isOver = (): boolean => false): Promise<void> => {
    const end = time.now + ms;
    time.after(ms, () => undefined);
    return time.until(() => time.now >= end || isOver());
  };
  const left = new Set(members);
  while (left.size > 0) {
    const victim = random.pick([
      ...left,
      ...[...left].filter(({ address }) => address.id === store.lease.primary),
    ]);
    left.delete(victim);
    const part = random.pick(['server', 'agent', 'host']);
    say(`${victim.address.id}: its ${part} is killed`);
    if (part === 'server') victim.server?.kill();
    else victim.kill();
    if (part === 'host') victim.crashHost?.();
    const before = roles();
    const followsLease = random.next() < 0.5;
    if (followsLease) await pause(NEXT_STEP, () => roles() !== before);
    await pause(random.next() * (followsLease ? LATE : random.pick(left.size > 0 ? PAUSES : CALM)));
  }
}
