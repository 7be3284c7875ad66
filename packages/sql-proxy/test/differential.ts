/** Runs a script directly and through the proxy, and compares the responses byte by byte. */
import * as fc from 'fast-check';
import { DATA, HIDING_CODE, SCHEMA, type Event, type Script, type Step } from './habits.ts';
import { ACCOUNT, type ProxiedServer } from './proxied-server.ts';
import { Closed, RawClient } from './raw-client.ts';
import { StepRunner, WHOLE_STATE } from './run-steps.ts';

const CLOSED = 'closed';
let domain = 100_000;

export class Differential {
  readonly #proxied: ProxiedServer;
  /** How many responses were equal, how many sessions had them all, and how many moves and crashes those have gone through. */
  readonly total = { sessions: 0, responses: 0, complete: 0, moves: 0, crashes: 0, reused: 0 };
  #lastLogged = '';

  constructor(proxied: ProxiedServer) {
    this.#proxied = proxied;
  }

  async createSchema(hasHidingCode = false): Promise<this> {
    const { admin } = this.#proxied;
    await this.#proxied.untilUnused();
    await admin.query(`${SCHEMA} ${hasHidingCode ? HIDING_CODE : ''} DO GET_LOCK('taken', 0);
      REPLACE INTO mysql.time_zone VALUES (1, 'N'); REPLACE INTO mysql.time_zone_name VALUES ('Europe/Bucharest', 1);
      REPLACE INTO mysql.time_zone_transition_type VALUES (1, 0, 7200, 0, 'EET')`);
    this.#proxied.announce();
    return this;
  }

  /** @returns the difference of the smallest script that it has found with one */
  search(scripts: fc.Arbitrary<Script>, options: fc.Parameters<[Script]>): Promise<Error | undefined> {
    return fc
      .assert(
        fc.property(scripts, (script) => this.#compare(script)),
        options,
      )
      .then(
        () => undefined,
        (error: Error) => new Error(`seed ${options.seed}: ${(error.cause as Error | undefined)?.message}`),
      );
  }

  async #compare(script: Script): Promise<void> {
    const steps = [...script.habits.flat(), ...WHOLE_STATE];
    const direct = await this.#directly(script, steps, async (_, responses) => responses);
    const { responses, stays, moves, crashes } = await this.#throughProxy(script, steps, direct);
    const last = responses.length - 1;
    const fail = (what: string, at: number): never => {
      const story = steps
        .slice(0, at + 1)
        .map((step) => JSON.stringify(step))
        .filter((line, index, all) => line !== all[index - 2] || line !== all[index - 1]);
      const { deprecatesEof, tracksSession } = script;
      throw new Error(
        [
          what,
          JSON.stringify({ deprecatesEof, tracksSession }),
          ...(script.before === undefined ? [] : [`after ${JSON.stringify(script.before)}`]),
          ...story,
          ...this.#proxied.logged.slice(-1),
        ].join('\n'),
      );
    };
    const logged = [...this.#proxied.logged];
    this.#lastLogged = logged.at(-1) ?? '';
    for (const at of stays)
      if (!(await this.#directly(script, steps.slice(0, at), (runner) => runner.holdsSomething())))
        fail(`a session that holds nothing has not moved ${logged.at(-1) ?? ''}`, at);
    const isEqual = responses[last] === direct[last];
    if (!isEqual && !(await this.#isExcused(script, steps.slice(0, last + 1), responses[last] ?? '')))
      fail(`${logged.at(-1) ?? ''}\ndirect:  ${direct[last]}\nproxied: ${responses[last]}`, last);
    this.total.sessions += 1;
    this.total.responses += last;
    if (!isEqual) return;
    this.total.complete += 1;
    this.total.moves += moves;
    this.total.crashes += crashes;
  }

  /** A crash may end a transaction or a connection. After a move, only a sequence's previous value is gone, for a session that had one. Dynamic SQL may read it. */
  async #isExcused(script: Script, steps: readonly Step[], response: string): Promise<boolean> {
    if (steps.some((step) => 'event' in step && step.event === 'crash'))
      return response === CLOSED || response.startsWith('error 1213');
    if (response.startsWith('error 1213')) return /its snapshot is on a replica/.test(this.#lastLogged);
    if (response !== CLOSED || !/previous|execute /i.test(JSON.stringify(steps.at(-1)))) return false;
    return this.#directly(script, steps.slice(0, -1), async ({ client }) => {
      await client.query('SET character_set_results = latin1; UNLOCK TABLES');
      return (await client.value('SELECT LASTVAL(app.numbers) LIMIT 1')) !== 'NULL';
    });
  }

  async #begin(port: number, script: Script): Promise<StepRunner> {
    const proxied = this.#proxied;
    await proxied.untilUnused();
    const earlier = port === proxied.port ? await this.#predecessor(script) : undefined;
    // In a domain of its own, a session's GTIDs count from 1.
    await proxied.admin.query(`SET GLOBAL gtid_domain_id = ${(domain += 1)}`);
    const earlierId = proxied.proxy.sessions[0]?.server?.id;
    await earlier?.quit();
    await proxied.admin.query(DATA);
    const client = await RawClient.open(port, ACCOUNT, { ...script, hidesTracking: true });
    if (earlier !== undefined && proxied.proxy.sessions[0]?.server?.id === earlierId) this.total.reused += 1;
    // A new connection has the FOUND_ROWS() of an earlier one, and may have its count of warnings.
    await client.query('SELECT 1 FROM t LIMIT 1');
    return new StepRunner(client);
  }

  async #predecessor(script: Script): Promise<RawClient | undefined> {
    if (script.before === undefined) return undefined;
    await this.#proxied.churn();
    const runner = new StepRunner(await RawClient.open(this.#proxied.port, ACCOUNT, script));
    for (const step of script.before.flat()) if (!('event' in step)) await runner.run(step);
    return runner.client;
  }

  async #directly<T>(
    script: Script,
    steps: readonly Step[],
    then: (runner: StepRunner, responses: string[]) => Promise<T>,
  ): Promise<T> {
    const runner = await this.#begin(this.#proxied.server.port, script);
    const responses: string[] = [];
    for (const step of steps) responses.push('event' in step ? '' : await runner.run(step));
    return then(runner, responses).finally(() => runner.client.close());
  }

  async #cause(
    event: Event,
    run: { stays: number[]; moves: number; crashes: number },
    at: number,
  ): Promise<void> {
    const hasServer = (): boolean => this.#proxied.proxy.sessions.some(({ server }) => server !== undefined);
    const hadServer = hasServer();
    await this.#proxied[event]();
    if (event === 'move' && hasServer() && run.crashes === 0) run.stays.push(at);
    if (hadServer && !hasServer()) run[event === 'move' ? 'moves' : 'crashes'] += 1;
  }

  /** It ends at the first difference. `stays` are the moves that the session has not made. */
  async #throughProxy(script: Script, steps: readonly Step[], expected: readonly string[]) {
    const proxied = this.#proxied;
    const runner = await this.#begin(proxied.port, script);
    const run = { responses: [] as string[], stays: [] as number[], moves: 0, crashes: 0 };
    proxied.logged.length = 0;
    for (const [at, step] of steps.entries()) {
      if ('event' in step) await this.#cause(step.event, run, at);
      const response = 'event' in step ? '' : await runner.run(step).catch(closed);
      if (run.responses.push(response) > 0 && response !== expected[at]) break;
    }
    runner.client.close();
    return run;
  }
}

function closed(error: unknown): string {
  if (!(error instanceof Closed)) throw error;
  return CLOSED;
}
