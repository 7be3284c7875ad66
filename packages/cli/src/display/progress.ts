/**
 * Shows what each component is waiting for, how long it took and where it listens. On a terminal the lines are redrawn
 * in place. Elsewhere each component is printed once, when it is ready.
 */
import { withTargetFlags } from '@holdfast/base';
import { duration } from '@holdfast/base/text';
import { HAS_OLD_USERS, readinessOfRelease, type PartReadiness } from '../operations/readiness.ts';
import { describeStep, folded, type AppStatus } from '@holdfast/engine/status';
import { LiveDisplay } from './live-display.ts';
import { painter, type Paint } from './render-status.ts';

/** Migrations that run for this many ms are reported, and again each time the duration doubles. */
const FIRST_REMINDER = 5_000;

export class Progress {
  readonly #stream: NodeJS.WriteStream;
  readonly flags: string;
  readonly #partsOf: typeof readinessOfRelease;
  readonly #paint: Paint;
  readonly #picture: LiveDisplay | undefined;
  readonly #begun = Date.now();
  /** When each component was first seen ready, in ms since the epoch. */
  readonly #doneAt = new Map<string, number>();
  /** The failures that were already printed. They can alternate, as they do when an image cannot be pulled. */
  readonly #printed = new Map<string, Set<string>>();
  /** The last step that was printed of each service's canary. */
  readonly #canarySteps = new Map<string, string>();
  /** The verdicts that were printed, or belong to an earlier release. */
  #verdicts: Set<string> | undefined;
  readonly #obstacles = new Set<string>();
  #frame = 0;
  /** How long the migrations must have run for the next reminder, in ms. */
  #remindAfter = FIRST_REMINDER;
  #migratingSince: number | undefined;

  /** @param flags point the commands that it shows at a cluster */
  constructor(stream: NodeJS.WriteStream, flags = '', partsOf = readinessOfRelease) {
    this.#stream = stream;
    this.flags = flags;
    this.#partsOf = partsOf;
    this.#paint = painter(stream);
    this.#picture = stream.isTTY ? new LiveDisplay(stream) : undefined;
  }

  show(status: AppStatus | undefined): void {
    if (status === undefined) return;
    const parts = this.#partsOf(status);
    for (const { name, done } of parts) {
      if (!done) this.#doneAt.delete(name);
      else if (!this.#doneAt.has(name)) this.#doneAt.set(name, Date.now());
    }
    this.#remindOfMigrations(status);
    this.#printObstacles(status);
    this.#printVerdicts(status);
    this.#frame++;
    if (this.#picture) this.#picture.draw(parts.map((part) => this.#line(part)).join('\n'));
    else {
      for (const part of parts) this.#printOnce(part);
      this.#printCanarySteps(status);
    }
  }

  /** Prints a permanent line above the progress display. */
  note(text: string): void {
    const line = `  ${this.#paint('yellow', text)}`;
    if (this.#picture) this.#picture.leave(line);
    else this.#stream.write(`${line}\n`);
  }

  /** Without a terminal nothing else would show a hanging command, and a terminal cuts off the end of the line. */
  #remindOfMigrations({ migrations, waiting, refusedPods = [] }: AppStatus): void {
    const reason = waiting.find(({ part }) => part === 'migrations')?.reason;
    if (migrations.state !== 'running' || reason === undefined) return;
    if (refusedPods.some(({ part }) => part === 'migrations')) return;
    this.#migratingSince ??= Date.now();
    const elapsed = Date.now() - this.#migratingSince;
    if (elapsed < this.#remindAfter) return;
    // Reminders that were missed while the migrations were not running are not made up for.
    while (this.#remindAfter <= elapsed) this.#remindAfter *= 2;
    this.note(`migrations: ${folded(reason)}`);
  }

  /** These waits can be long, and are no failure yet. */
  #printObstacles({ waiting, refusedPods = [] }: AppStatus): void {
    for (const { part, reason } of [
      ...refusedPods,
      ...waiting.filter((one) => one.reason === HAS_OLD_USERS),
    ]) {
      const text = `${part}: ${reason}`;
      if (!this.#obstacles.has(text)) this.note(text);
      this.#obstacles.add(text);
    }
  }

  #printVerdicts({ services }: AppStatus): void {
    const isFirst = this.#verdicts === undefined;
    this.#verdicts ??= new Set();
    for (const { name, rollout, verdicts = [] } of services)
      for (const verdict of verdicts) {
        const key = `${name} ${verdict.share} ${verdict.since}`;
        const isEarlier = isFirst && (rollout === undefined || rollout.state === 'aborted');
        if (!isEarlier && !this.#verdicts.has(key)) this.note(`${name}: ${describeStep(verdict)}`);
        this.#verdicts.add(key);
      }
  }

  /** A canary takes minutes, and a pause would look like a hang in a pipeline's log. */
  #printCanarySteps({ services }: AppStatus): void {
    for (const { name, rollout } of services) {
      if (rollout?.state !== 'serving' && rollout?.state !== 'paused') continue;
      const step = `${rollout.state} ${rollout.share}`;
      // What a step waits for in its first moment says nothing about it.
      const text = rollout.state === 'paused' ? rollout.message : rollout.message.replace(/: .*/s, '');
      if (this.#canarySteps.get(name) !== step) this.note(`${name}: ${withTargetFlags(text, this.flags)}`);
      this.#canarySteps.set(name, step);
    }
  }

  #line(part: PartReadiness): string {
    const mark = part.done
      ? this.#paint('green', '✔')
      : part.failed
        ? this.#paint('red', '✘')
        : this.#paint('yellow', '◐◓◑◒'.charAt(this.#frame % 4));
    const took = part.done ? duration((this.#doneAt.get(part.name) ?? 0) - this.#begun) : '';
    return `  ${mark} ${part.name.padEnd(12)} ${took.padStart(7)}  ${this.#paint('dim', withTargetFlags(folded(part.text), this.flags))}`;
  }

  /** Without a terminal, prints a component once when it is ready and once for each distinct failure. */
  #printOnce(part: PartReadiness): void {
    const said = part.done ? 'done' : part.failed ? part.text : undefined;
    const before = this.#printed.get(part.name) ?? new Set();
    if (said === undefined || before.has(said)) return;
    // The set is reset, so that a failure after the component was ready is printed again.
    this.#printed.set(part.name, part.done ? new Set([said]) : before.add(said));
    this.#stream.write(`${this.#line(part)}\n`);
  }
}
