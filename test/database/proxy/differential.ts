/** Runs one random session directly and through the proxy, with moves in between, and compares the responses byte by byte. */
import { randomFrom } from '../../support/random.ts';
import { until } from '../command.ts';
import { ACCOUNT, type ProxiedServer } from './proxied-server.ts';
import { HIDING_ROUTINES, randomStep, SCHEMA, type Step } from './random-commands.ts';
import { Closed, RawClient } from './raw-client.ts';

const STEPS = 40;

export interface Comparison {
  readonly difference?: string;
  /** How many responses were equal, and how many moves came before the last of them. */
  readonly equal: number;
  readonly moves: number;
}

/** Every fourth session may get state that cannot move, and every third also has crashes. */
export async function compare(proxied: ProxiedServer, seed: number): Promise<Comparison> {
  const random = randomFrom(seed);
  const [mayPin, crashes] = [seed % 4 === 0, seed % 3 === 0];
  const steps = Array.from({ length: STEPS }, () => randomStep(random, mayPin));
  // The server reports the schema of an earlier prepared statement at some later time.
  const tracksSession = random.next() < 0.5 && steps.every(({ name }) => name !== 'USE information_schema');
  const options = { deprecatesEof: random.next() < 0.5, tracksSession };
  const between = steps.map(() =>
    random.next() < 0.3 ? random.pick(['move', crashes ? 'crash' : 'move'] as const) : undefined,
  );
  const begin = async (port: number): Promise<RawClient> => {
    await until('the last session has ended', async () => (await proxied.running()).length === 0);
    await proxied.admin.query(SCHEMA + (mayPin ? HIDING_ROUTINES : ''));
    proxied.logged.length = 0;
    const client = await RawClient.open(port, ACCOUNT, options);
    // A new connection has the FOUND_ROWS() of an earlier one.
    await client.query('SELECT 1');
    return client;
  };
  const direct = await responses(await begin(proxied.server.port), steps, async () => undefined);
  const before = proxied.proxy.counts.events.moved;
  const through = await responses(await begin(proxied.port), steps, async (index) => {
    if (between[index] !== undefined) await proxied[between[index]]();
  });
  const equal = through.findIndex((response, index) => response !== direct[index]);
  const moves = proxied.proxy.counts.events.moved - before;
  if (equal === -1) return { equal: STEPS, moves };
  const hasCrashed = between.slice(0, equal + 1).includes('crash');
  const mayClose = hasCrashed || mayBeClosed(steps.slice(0, equal + 1), mayPin);
  const response = through[equal] ?? '';
  if ((response === CLOSED && mayClose) || (hasCrashed && response.startsWith('error 1213')))
    return { equal, moves };
  const story = steps
    .slice(0, equal + 1)
    .map(({ name }, index) => `${between[index] ? `(${between[index]}) ` : ''}${name}`);
  const lines = [
    `seed ${seed} ${JSON.stringify(options)}`,
    ...story,
    `direct:  ${direct[equal]}`,
    `proxied: ${response}`,
    proxied.logged.at(-1),
  ];
  return { equal, moves, difference: lines.join('\n') };
}

/** Returns whether the proxy may close a session that has only had planned moves. */
function mayBeClosed(steps: readonly Step[], hasHidingRoutines: boolean): boolean {
  const has = (pattern: RegExp): boolean => steps.some(({ name }) => pattern.test(name));
  if (steps.at(-1)?.name === 'SHOW WARNINGS' && has(/NAMES|SET character_set/)) return true;
  return steps.some(({ pins }) => pins) || (hasHidingRoutines && has(/CALL fails/));
}

const CLOSED = 'closed';

async function responses(
  client: RawClient,
  steps: readonly Step[],
  before: (index: number) => Promise<void>,
): Promise<string[]> {
  const [script, all] = [{ client, statements: [] }, [] as string[]];
  try {
    for (const [index, step] of steps.entries()) {
      await before(index);
      all.push(await step.run(script));
    }
  } catch (error) {
    if (!(error instanceof Closed)) throw error;
    all.push(CLOSED);
  } finally {
    client.close();
  }
  return all;
}
