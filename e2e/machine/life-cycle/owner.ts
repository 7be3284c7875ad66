/** The owner of an application, who has only its folder, the `holdfast` command and the router's URL. */
import assert from 'node:assert/strict';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { build } from 'esbuild';
import { stringify } from 'yaml';
import { until } from '@holdfast/testing/until';
import { runProgram } from '../../kubernetes/support/new-user.ts';
import type { Result } from '@holdfast/machine/testing/app-folder';
import { followAdvice } from './advice.ts';
import { fileOf, hasAudit, hasDisk, hasRates, type Application, type Release } from './applications.ts';
import { Model, type Contents } from './model.ts';
import type { Place, Staging } from './places.ts';
import { hasMetSwitchover, repeatAfter, type Reply } from './switchover.ts';

/** How long a command or a recovery may take on a busy machine, in ms. */
const WITHIN = 300_000;
const USERS = ['ann', 'bob', 'cy', 'di', 'ed', 'flo'];
const ROLLING_RESTART = /turn to restart|the restart of/;
const FIRST_TABLE = 'CREATE TABLE payments (id VARCHAR(40) PRIMARY KEY)';

export class Owner {
  readonly application: Application;
  readonly place: Place;
  readonly model: Model;
  /** The commands so far, with their exit codes. */
  readonly history: string[];
  release: Release;
  /** A switchover refuses writes and closes the database's connections, so one request may have to be repeated. */
  #expectsSwitchover = false;
  #payments = 0;

  private constructor(application: Application, place: Place, model = new Model(), history: string[] = []) {
    this.application = application;
    this.place = place;
    this.model = model;
    this.history = history;
    this.release = {
      version: '1',
      topology: application.topology,
      schema: [FIRST_TABLE],
      rowFormat: 'compact',
    };
  }

  static async of(application: Application, place: Place): Promise<Owner> {
    const entryPoints = [join(import.meta.dirname, 'bank-server.ts')];
    const outfile = join(place.folder.path, 'server.cjs');
    await build({ entryPoints, bundle: true, platform: 'node', outfile });
    const owner = new Owner(application, place);
    if (!hasAudit(application)) return owner;
    await place.folder.write('audit/V1__audited.sql', 'CREATE TABLE audited (id VARCHAR(40) PRIMARY KEY);\n');
    owner.model.data.audited = [];
    return owner;
  }

  /** Returns the same owner at a staging copy, which must hold what the original does. */
  at({ flags, url }: Staging): Owner {
    return new Owner(this.application, { ...this.place, flags, url }, this.model, this.history);
  }

  /** Edits the files. */
  async edit(change: Partial<Release>): Promise<void> {
    const { application, place } = this;
    this.release = { ...this.release, ...change };
    await place.folder.write(
      'holdfast.yaml',
      stringify(fileOf(application, this.release, place), { aliasDuplicateObjects: false }),
    );
    const migrations = join(place.folder.path, 'migrations');
    await rm(migrations, { recursive: true, force: true });
    await mkdir(migrations);
    for (const [index, sql] of this.release.schema.entries())
      await writeFile(join(migrations, `V${index + 1}__change.sql`), `${sql};\n`);
  }

  /** Runs a line in the shell, with the flags that name the place. */
  run(line: string, input = ''): Promise<Result> {
    return this.#type(this.#withFlags(line), input);
  }

  #withFlags(line: string): string {
    return line.replaceAll(/(?<![\w/.-])holdfast (?:'[^']*'|[^'])*?(?= >| &&|$)/g, `$&${this.place.flags}`);
  }

  /** Runs a line as it is. Advice names the key's file FILE and the context NAME, and leaves it to the user to keep `up` in the background. */
  async #type(line: string, input = ''): Promise<Result> {
    const { folder, env, program } = this.place;
    const filled = line
      .replace('--key FILE', '--key ../key.txt')
      .replace('--context NAME', '--context .')
      .replace(/^holdfast up$/, '$& --detach');
    const script = `holdfast() { timeout --signal=KILL ${WITHIN / 1000} node "$0" "$@"; }; ${filled}`;
    const options = { cwd: folder.path, env, input };
    const { code, stdout, output } = await runProgram(['bash', '-c', script, program], options);
    if (!/status|ledger (tail|append)/.test(line)) this.history.push(`  ${line} -> ${code}`);
    return { code, stdout, stderr: output.slice(0, output.length - stdout.length) };
  }

  async exits(code: number, line: string, input?: string): Promise<Result> {
    const result = await this.run(line, input);
    assert.equal(result.code, code, `${line} exited with ${result.code}: ${result.stdout}${result.stderr}`);
    return result;
  }

  /** Runs a command that may stop with advice. */
  async advised(line: string): Promise<void> {
    await followAdvice(this.#withFlags(line), await this.run(line), (advice) => this.#type(advice));
  }

  /** Releases what the files say. */
  up(code = 0): Promise<Result> {
    return this.exits(code, this.place.commands.up);
  }

  /** Waits until a command's result is accepted, and shows the last one if it never is. */
  async until(line: string, accepts = ({ code }: Result): boolean => code === 0): Promise<Result> {
    let last = await this.run(line);
    const isAccepted = async (): Promise<boolean> => accepts(last) || accepts((last = await this.run(line)));
    await until(line, WITHIN, isAccepted).catch(() => assert.fail(`${line}: ${last.stdout}${last.stderr}`));
    return last;
  }

  /** On a machine, the database's rolling restart outlasts `up`. */
  async untilHealthy(): Promise<void> {
    const { stdout } = await this.until('holdfast status');
    this.#expectsSwitchover = !this.application.platform && ROLLING_RESTART.test(stdout);
  }

  async untilRestarted(): Promise<void> {
    await this.until('holdfast status', ({ stdout }) => !ROLLING_RESTART.test(stdout));
    this.#expectsSwitchover = false;
  }

  /** `database status` exits with 1 for a single server, which nothing could take over from. */
  async untilRedundant(): Promise<void> {
    await this.until(this.release.topology === 'single' ? 'holdfast status' : 'holdfast database status');
  }

  /** Returns a time at which the archive has every write so far, and none of the later ones. */
  async untilArchived(): Promise<string> {
    await this.#untilCovered('until', Date.now() + 500);
    const time = Date.now();
    await this.#untilCovered('until', time + 1_000);
    return new Date(time).toISOString();
  }

  /** Waits for a scan of the volumes. Until then, a restore may bring back a file that was deleted before its target. */
  async untilScanned(): Promise<void> {
    await this.#untilCovered('lastSnapshot', Date.now());
  }

  async #untilCovered(field: 'until' | 'lastSnapshot', time: number): Promise<void> {
    const pattern = new RegExp(`"${field}": ?(\\d+)`);
    await this.until(
      'holdfast backup status --json',
      ({ code, stdout }) => code === 0 && Number(pattern.exec(stdout)?.[1]) > time,
    );
  }

  async #request(): Promise<(path: string, user?: string) => Promise<unknown>> {
    const url = await this.place.url();
    return async (path, user = 'auditor') => {
      const post = async (): Promise<Reply> => {
        const response = await fetch(`${url}${path}`, { method: 'POST', headers: { 'x-user': user } });
        return [response.status, await response.text()];
      };
      let reply = await post();
      if (this.#expectsSwitchover && hasMetSwitchover(reply)) {
        await this.untilRestarted();
        reply = await repeatAfter(reply, post);
      }
      const [status, body] = reply;
      assert.equal(status, 200, `${path}: ${body}`);
      return JSON.parse(body) as unknown;
    };
  }

  /** After a node has crashed, Kubernetes reports its pods as ready until the kubelet has looked at them. */
  async untilServed(): Promise<void> {
    await until('the application serves', WITHIN, () =>
      this.check().then(
        () => true,
        () => false,
      ),
    ).catch(() => this.check());
  }

  /** Lets the users pay and visit. */
  async use(): Promise<void> {
    const request = await this.#request();
    const id = `payment-${++this.#payments}`;
    await request(`/api/pay/${id}`);
    this.model.paid(id, this.application.volume);
    for (const user of hasDisk(this.application) ? [] : USERS)
      this.model.visited(user, Number(await request('/visit', user)));
    if (!this.application.ledger) return;
    await this.exits(0, `holdfast ledger append payments --key ${id}`);
    this.model.data.entries.push(id);
  }

  async check(): Promise<void> {
    const request = await this.#request();
    const contents = (await request('/contents')) as Contents;
    if (hasRates(this.application)) assert.equal(await request('/rates'), '2.0');
    const tail = 'holdfast ledger tail payments --from 1 --json';
    const lines = this.application.ledger ? (await this.exits(0, tail)).stdout.trim().split('\n') : [];
    const entries = lines.map((line) => (JSON.parse(line) as { key: string }).key);
    this.model.check({ ...contents, entries });
  }
}
