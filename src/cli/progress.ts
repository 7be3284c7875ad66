/**
 * Shows what each component is waiting for, how long it took and where it listens. On a terminal the lines are redrawn
 * in place. Elsewhere each component is printed once, when it is ready.
 */
import { duration } from '../base/format.ts';
import { LivePicture } from './live-picture.ts';
import { painter, type Paint } from './render-status.ts';
import type { ShownStatus } from '../controller/control.ts';

interface PartProgress {
  readonly name: string;
  readonly done: boolean;
  readonly failed: boolean;
  readonly text: string;
}

/** The parts of an application and how far each is. Pure. */
export function partsOf(status: ShownStatus): PartProgress[] {
  const { database, migrations, ledger, router, services } = status;
  const reason = (part: string): string | undefined => status.waiting.find((w) => w.part === part)?.reason;
  const fixed = (name: string, done: boolean, text: string, state: string): PartProgress => ({
    name,
    done,
    failed: state === 'failed' || state === 'held',
    text: done ? text : (reason(name) ?? state),
  });
  return [
    ...(database.topology === 'none'
      ? []
      : [
          fixed(
            'database',
            database.state === 'ready',
            `MariaDB at ${database.address ?? ''}`,
            database.state,
          ),
        ]),
    ...(migrations.state === 'none'
      ? []
      : [
          fixed(
            'migrations',
            migrations.state === 'applied',
            migrations.applied === 0 ? 'applied' : `${migrations.applied} applied`,
            migrations.state,
          ),
        ]),
    ...(ledger === undefined
      ? []
      : [
          fixed(
            'ledger',
            ledger.state === 'ready' && reason('ledger') === undefined,
            ledger.address ?? '',
            ledger.state,
          ),
        ]),
    ...services.map((service): PartProgress => {
      const others = status.waiting.filter(
        (w) => w.part === service.name || w.part.startsWith(`${service.name}-`),
      );
      const ready = service.instances.filter(({ state }) => state === 'ready');
      const addresses = ready.map(({ id, address }) => `${id} ${address}`.trimEnd()).join(', ');
      return {
        name: service.name,
        done: service.wanted > 0 && others.length === 0 && service.ready >= service.wanted,
        failed:
          service.instances.some((i) => i.failed && i.state !== 'ready') ||
          (status.state === 'failing' && ready.length > 0 && service.copies?.silent.length === ready.length),
        text:
          others.length === 0 && service.ready > 0
            ? addresses
            : others.map((w) => w.reason).join('; ') || 'waits',
      };
    }),
    fixed(
      'router',
      router.state === 'ready' && reason('router') === undefined,
      status.url ?? '',
      router.state,
    ),
  ];
}

/**
 * Whether further waiting is unlikely to help: everything is ready, or each component is either done or failing, or
 * something has failed that all services depend on.
 * @param services limits the check to these
 */
export function isDecided(status: ShownStatus, services?: readonly string[]): boolean {
  if (status.state !== 'failing') return status.state === 'ready';
  if (status.problem !== undefined && services === undefined) return true;
  const parts = partsOf(status).filter(({ name }) => services === undefined || services.includes(name));
  const runs = status.services.some((s) => services?.includes(s.name) === true && s.instances.length > 0);
  const held = status.migrations.state === 'held' && !runs;
  const blocked = status.database.state === 'failed' || held;
  return blocked || parts.every((part) => part.done || part.failed);
}

/** Migrations that run for this many ms are reported, and again each time the duration doubles. */
const FIRST_REMINDER = 5_000;

export class Progress {
  readonly #stream: NodeJS.WriteStream;
  readonly #paint: Paint;
  readonly #picture: LivePicture | undefined;
  readonly #begun = Date.now();
  /** When each component was first seen ready, in ms since the epoch. */
  readonly #doneAt = new Map<string, number>();
  /** The failures that were already printed. They can alternate, as they do when an image cannot be pulled. */
  readonly #said = new Map<string, Set<string>>();
  #frame = 0;
  /** How long the migrations must have run for the next reminder, in ms. */
  #remindAfter = FIRST_REMINDER;
  #migratingSince: number | undefined;

  constructor(stream: NodeJS.WriteStream) {
    this.#stream = stream;
    this.#paint = painter(stream);
    this.#picture = stream.isTTY ? new LivePicture(stream) : undefined;
  }

  /** Shows the current status. */
  show(status: ShownStatus | undefined): void {
    if (status === undefined) return;
    const parts = partsOf(status);
    for (const { name, done } of parts) {
      if (!done) this.#doneAt.delete(name);
      else if (!this.#doneAt.has(name)) this.#doneAt.set(name, Date.now());
    }
    this.#remindOfMigrations(status);
    this.#frame++;
    if (this.#picture) this.#picture.draw(parts.map((part) => this.#line(part)).join('\n'));
    else for (const part of parts) this.#sayOnce(part);
  }

  /** Prints a permanent line above the progress display. */
  note(text: string): void {
    const line = `  ${this.#paint('yellow', text)}`;
    if (this.#picture) this.#picture.leave(line);
    else this.#stream.write(`${line}\n`);
  }

  /** Without a terminal nothing else would show a hanging command, and a terminal cuts off the end of the line. */
  #remindOfMigrations({ migrations, waiting }: ShownStatus): void {
    const reason = waiting.find(({ part }) => part === 'migrations')?.reason;
    if (migrations.state !== 'running' || reason === undefined) return;
    this.#migratingSince ??= Date.now();
    if (Date.now() - this.#migratingSince < this.#remindAfter) return;
    this.#remindAfter *= 2;
    this.note(`migrations: ${reason}`);
  }

  #line(part: PartProgress): string {
    const mark = part.done
      ? this.#paint('green', '✔')
      : part.failed
        ? this.#paint('red', '✘')
        : this.#paint('yellow', '◐◓◑◒'.charAt(this.#frame % 4));
    const took = part.done ? duration((this.#doneAt.get(part.name) ?? 0) - this.#begun) : '';
    return `  ${mark} ${part.name.padEnd(12)} ${took.padStart(7)}  ${this.#paint('dim', part.text)}`;
  }

  /** Without a terminal, prints a component once when it is ready and once for each distinct failure. */
  #sayOnce(part: PartProgress): void {
    const said = part.done ? 'done' : part.failed ? part.text : undefined;
    const before = this.#said.get(part.name) ?? new Set();
    if (said === undefined || before.has(said)) return;
    // The set is reset, so that a failure after the component was ready is printed again.
    this.#said.set(part.name, part.done ? new Set([said]) : before.add(said));
    this.#stream.write(`${this.#line(part)}\n`);
  }
}
