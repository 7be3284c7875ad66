/** Users of `versioned-server.ts` who remember every response, and the checks on what they saw. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { build } from 'esbuild';
import type { RolloutStatus, Status } from '@holdfast/engine/status';
import { slotOf } from '@holdfast/sessions/protocol';
import { until } from '@holdfast/testing/until';
import { LoadLoop } from '@holdfast/testing/load-loop';

/** A timeout for a busy machine, in ms. */
export const WITHIN = 180_000;

export async function serverCode(): Promise<string> {
  const entryPoints = [join(import.meta.dirname, 'versioned-server.ts')];
  const { outputFiles } = await build({ entryPoints, bundle: true, platform: 'node', write: false });
  return outputFiles[0]?.text ?? '';
}

interface User {
  readonly name: string;
  readonly cookies: Map<string, string>;
  /** The versions that responded, without repetitions. */
  readonly versions: string[];
  visits: number;
}

export class Visitors extends LoadLoop {
  readonly users: User[];
  /** Requests without a response of the service, and lost sessions. */
  readonly problems: string[] = [];
  readonly #url: string;

  /** Each user sends about one request a second. */
  constructor(url: string, count: number, prefix = 'user') {
    super();
    this.#url = url;
    this.users = Array.from({ length: count }, (_, n) => ({
      name: `${prefix}-${n}`,
      cookies: new Map(),
      versions: [],
      visits: 0,
    }));
    for (const [n, user] of this.users.entries()) {
      const visit = (): Promise<unknown> =>
        this.#visit(user).catch((error: Error) =>
          this.problems.push(`${user.name}: ${error.message} ${String(error.cause)}`),
        );
      this.repeat(() => Promise.all([this.pause(1_000), visit()]), (1_000 * n) / count);
    }
  }

  async #visit(user: User): Promise<void> {
    const cookie = [...user.cookies].map((pair) => pair.join('=')).join('; ');
    const response = await fetch(this.#url, { headers: { cookie, 'x-user': user.name } });
    for (const [name = '', value = ''] of response.headers.getSetCookie().map((text) => text.split(/[=;]/)))
      user.cookies.set(name, value);
    const { version, visits } = (await response.json()) as { version: string; visits?: number };
    if (user.versions.at(-1) !== version) user.versions.push(version);
    if (visits === undefined) return;
    if (visits <= user.visits) this.problems.push(`${user.name} has lost the session`);
    user.visits = visits;
  }

  /** Returns each sequence of versions that some user has seen. */
  paths(): string[] {
    return [...new Set(this.users.map(({ versions }) => versions.join(' ')))].toSorted();
  }

  /** Returns the percentage of the slots that holds everybody who has seen a version. */
  reach(version: string): number {
    const exposed = this.users.filter(({ versions }) => versions.includes(version));
    return (
      Math.max(...exposed.map(({ name, cookies }) => slotOf(cookies.get('holdfast.user') ?? name))) / 655.37
    );
  }

  untilAllHave(version: string): Promise<void> {
    return until(`all have ${version}`, WITHIN, async () =>
      this.users.every(({ versions }) => versions.at(-1) === version),
    );
  }
}

/** Waits until every service's canary is in this state. */
export async function untilRollouts(
  status: () => Promise<Status | undefined>,
  state: RolloutStatus['state'],
): Promise<RolloutStatus> {
  let last: Status | undefined;
  await until(state, WITHIN, async () => {
    last = await status().catch(() => last);
    return last?.services.every(({ rollout }) => rollout?.state === state) === true;
  }).catch((error: Error) => assert.fail(`${error.message}: ${JSON.stringify(last)}`));
  return last?.services[0]?.rollout ?? assert.fail();
}
