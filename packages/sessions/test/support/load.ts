/** Virtual users that append numbers to their own lists, and remember which were acknowledged. */
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import type { TestCluster } from './cluster.ts';
import { LoadLoop } from '@holdfast/testing/load-loop';

const REQUEST_MS = 120_000;
/** A user's pause between requests. Without it, the load would starve the handoff of CPU. */
const THINK_MS = 20;

export interface User {
  readonly name: string;
  readonly acknowledged: number[];
  /** The requests that got a status other than 200, or no response. */
  readonly failed: { readonly n: number; readonly how: string }[];
}

export class Load extends LoadLoop {
  readonly users: readonly User[];
  readonly #cluster: TestCluster;

  /** @param strays one request in this many goes to a non-owner, as from a router with an old table; 0 for none */
  constructor(cluster: TestCluster, users: number, strays: number) {
    super();
    this.#cluster = cluster;
    this.users = Array.from({ length: users }, (_, n) => ({
      name: `user-${n}`,
      acknowledged: [],
      failed: [],
    }));
    for (const [at, user] of this.users.entries())
      this.repeat((n) => this.#append(user, n, strays > 0 && (n + at) % strays === 0));
  }

  get acknowledged(): number {
    return this.users.reduce((sum, { acknowledged }) => sum + acknowledged.length, 0);
  }

  get failed(): string[] {
    return this.users.flatMap(({ failed }) => failed.map(({ how }) => how));
  }

  /** Waits for this many more acknowledged writes. */
  async more(count: number): Promise<void> {
    const wanted = this.acknowledged + count;
    const until = Date.now() + 60_000;
    while (this.acknowledged < wanted) {
      if (Date.now() > until)
        throw new Error(`only ${this.acknowledged} of ${wanted}: ${this.failed.join()}`);
      await delay(10);
    }
  }

  async #append(user: User, n: number, isStray: boolean): Promise<void> {
    const target = isStray ? this.#cluster.at(n) : (this.#cluster.ownerOf(user.name) ?? this.#cluster.at(n));
    try {
      const answer = await fetch(`${target.member.http}/append?n=${n}`, {
        method: 'POST',
        headers: { 'x-user': user.name },
        signal: AbortSignal.timeout(REQUEST_MS),
      });
      const text = await answer.text();
      if (answer.status === 200) user.acknowledged.push(n);
      else user.failed.push({ n, how: `${answer.status} ${text}` });
    } catch (error) {
      user.failed.push({ n, how: String(error) });
    }
    await this.pause(THINK_MS);
  }
}

export async function listOf(cluster: TestCluster, user: string): Promise<number[]> {
  const owner = cluster.ownerOf(user);
  if (owner === undefined) throw new Error(`nobody owns ${user}`);
  const answer = await fetch(`${owner.member.http}/list`, { headers: { 'x-user': user } });
  if (answer.status !== 200) throw new Error(`${answer.status} ${await answer.text()}`);
  return (await answer.json()) as number[];
}

/** Asserts that every list has its acknowledged writes in order. A failed write may or may not be there. */
export async function assertKept(cluster: TestCluster, load: Load): Promise<void> {
  for (const { name, acknowledged, failed } of load.users) {
    const list = await listOf(cluster, name);
    const unknown = new Set(failed.map(({ n }) => n));
    assert.deepEqual(
      list.filter((n) => !unknown.has(n)),
      acknowledged,
      name,
    );
  }
}

/** Returns the requests that ran more than once, across all processes. */
export function runTwice(ran: readonly (readonly string[])[]): string[] {
  const seen = new Set<string>();
  return ran.flat().filter((request) => {
    if (!request.startsWith('/append')) return false;
    const isSecond = seen.has(request);
    seen.add(request);
    return isSecond;
  });
}
