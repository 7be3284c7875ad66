/**
 * Applies archived transactions to the primary of a replica site. It works as a client, so they get GTIDs of this site, and reach
 * its other servers like any write. Rows commit together with the position. Anything else goes through MariaDB's own tools, while
 * the position says that it is uncertain.
 */
import { join } from 'node:path';
import { OperationError } from '@holdfast/base';
import { writeFile, rm } from 'node:fs/promises';
import { OWN_SESSION, retryWhilePaused, type ServerSession } from '@holdfast/mariadb';
import type { Account } from '@holdfast/mariadb/accounts';
import { hexText } from '@holdfast/mariadb/sql';
import { MINIMAL_IMAGE } from '@holdfast/mariadb/tables';
import {
  erasuresOf,
  EventSplitter,
  BINLOG_MAGIC,
  rowEvents,
  TransactionTracker,
  type Transaction,
} from '../backup/binlog-events.ts';
import { POSITION_TABLE, UNCERTAIN } from './fence.ts';
import { randomUUID } from 'node:crypto';
import type { ApplyRequest } from '../backup/backup-server.ts';
import { pipeline } from 'node:stream/promises';
import { LENIENT_SESSION } from '../backup/replay-settings.ts';
import {
  DIES_WITH_PARENT,
  startTool,
  ToolFailure,
  withLogin,
  type Tool,
  type ToolEnvironment,
} from '../programs/tools.ts';
import { TOLERATE_MEMORY_TABLES } from '../tables/memory-tables.ts';

export interface ApplyTarget extends ToolEnvironment {
  readonly session: ServerSession;
  readonly socketPath: string;
  readonly admin: Account;
  /** A switchover leaves the administrator's connections open. */
  readonly requirePrimary: () => Promise<void>;
}

/** A larger transaction is kept in a file. No event below this size comes in fragments. */
const MAX_HELD_BYTES = 256 * 1024;
/** This site's binary log would otherwise repeat the whole BINLOG statement before each of its rows. */
const NO_ANNOTATIONS = 'binlog_annotate_row_events = OFF';
const IDENTITY = /^\/\*M?!\d+ SET @@session\.(gtid_domain_id|server_id|gtid_seq_no)=.*\n/gm;

/** The caller closes the session, which rolls back whatever has not committed. */
export async function applyLog(
  events: AsyncIterable<Buffer>,
  { after, position }: ApplyRequest,
  target: ApplyTarget,
  signal: AbortSignal,
): Promise<void> {
  const { session } = target;
  await session.run(`SET SESSION ${NO_ANNOTATIONS}`, 'START TRANSACTION');
  const [row] = await session.rows(`SELECT position FROM ${POSITION_TABLE} FOR UPDATE`);
  if (row?.['position'] !== after) throw new OperationError('the database is at another position');
  await using applier = new Applier(target, signal);
  const splitter = new EventSplitter();
  const tracker = new TransactionTracker();
  for await (const chunk of events)
    for (const event of splitter.push(chunk)) {
      const found = tracker.add(event);
      await (found === undefined
        ? applier.setFormat(event)
        : applier.add(event, found.isLast ? found.transaction : undefined));
    }

  await applier.commit(position);
}

class Applier implements AsyncDisposable {
  readonly #target: ApplyTarget;
  readonly #signal: AbortSignal;
  readonly #file: string;
  #format: Buffer = Buffer.alloc(0);
  readonly #held: Buffer[] = [];
  #heldBytes = 0;
  /** The rows of many transactions are sent at once, because a round trip costs more than a row. */
  readonly #unsent: Buffer[] = [];
  #unsentBytes = 0;
  #hasFile = false;
  #isUncertain = false;

  constructor(target: ApplyTarget, signal: AbortSignal) {
    this.#target = target;
    this.#signal = signal;
    this.#file = join(target.scratch, `transaction-${randomUUID()}`);
  }

  async setFormat(event: Buffer): Promise<void> {
    this.#format = Buffer.from(event);
    await this.#send();
    this.#unsent.push(event);
    await this.#send();
  }

  /** @param ended the transaction, if this is its last event */
  async add(event: Buffer, ended: Transaction | undefined): Promise<void> {
    this.#held.push(event);
    this.#heldBytes += event.length;
    if (this.#heldBytes >= MAX_HELD_BYTES) await this.#spill();
    if (ended === undefined) return;
    const isErasure = erasuresOf(ended).length > 0;
    const rows = this.#hasFile || isErasure ? undefined : rowEvents(this.#held);
    if (rows === undefined) return this.#applyWithTools(isErasure ? MINIMAL_IMAGE : OWN_SESSION);

    if (!rows.isTransactional && !this.#isUncertain) await this.#becomeUncertain();
    this.#unsent.push(...rows.events);
    this.#unsentBytes += this.#heldBytes;
    this.#held.length = 0;
    this.#heldBytes = 0;
    if (this.#unsentBytes >= MAX_HELD_BYTES) await this.#send();
  }

  async #send(): Promise<void> {
    this.#unsentBytes = 0;
    if (this.#unsent.length > 0)
      await this.#target.session.run(`BINLOG '${Buffer.concat(this.#unsent.splice(0)).toString('base64')}'`);
  }

  async commit(position: string): Promise<void> {
    await this.#send();
    await this.#target.session.run(`UPDATE ${POSITION_TABLE} SET position = ${hexText(position)}`);
    await this.#target.requirePrimary();
    await this.#target.session.run('COMMIT');
  }

  async #becomeUncertain(): Promise<void> {
    await this.commit(UNCERTAIN);
    await this.#target.session.run(TOLERATE_MEMORY_TABLES, 'COMMIT', 'START TRANSACTION');
    this.#isUncertain = true;
  }

  async #spill(): Promise<void> {
    const start = this.#hasFile ? [] : [BINLOG_MAGIC, this.#format];
    await writeFile(this.#file, Buffer.concat([...start, ...this.#held.splice(0)]), {
      flag: this.#hasFile ? 'a' : 'w',
      mode: 0o600,
    });
    this.#hasFile = true;
    this.#heldBytes = 0;
  }

  /** @param settings a SET statement for the client's session */
  async #applyWithTools(settings: string): Promise<void> {
    const target = this.#target;
    const start = (...command: string[]): Tool =>
      startTool([...DIES_WITH_PARENT, ...command], target, this.#signal);
    await this.#spill();
    await this.#becomeUncertain();
    // All rows of a statement arrive in one packet.
    const packet = Number(await target.session.text('@@GLOBAL.max_allowed_packet'));
    const limitPackets = (bytes: number): Promise<void> =>
      target.session.run(`SET GLOBAL max_allowed_packet = ${bytes}`);
    await limitPackets(1024 ** 3);
    await using _ = { [Symbol.asyncDispose]: () => limitPackets(packet) };
    const run = async (login: string): Promise<void> => {
      const reader = start(
        'mariadb-binlog',
        '--no-defaults',
        '--skip-gtid-strict-mode',
        '--skip-annotate-row-events',
        this.#file,
      );
      const client = start(
        'mariadb',
        `--defaults-file=${login}`,
        '--binary-mode',
        '--comments',
        '--max-allowed-packet=1G',
        `--init-command=${settings}, ${LENIENT_SESSION}, ${NO_ANNOTATIONS}, max_statement_time = 0`,
      );
      const { stdout } = reader.child;
      const { stdin } = client.child;
      if (stdout === null || stdin === null) throw new OperationError('the tools cannot be connected');
      client.child.stdout?.resume();
      const results = await Promise.allSettled([
        client.done,
        reader.done,
        pipeline(stdout, withoutIdentity, stdin),
      ]);
      for (const result of results) if (result.status === 'rejected') throw asServerError(result.reason);
    };
    await withLogin(target, target.admin, target.socketPath, (login) => retryWhilePaused(() => run(login)));
    this.#hasFile = false;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return rm(this.#file, { force: true });
  }
}

/** The client may print the failed statement before its error. */
function asServerError(error: unknown): unknown {
  const lines = error instanceof ToolFailure ? [...error.stderr.matchAll(/^ERROR (\d+).*/gm)] : [];
  const [message, number] = lines.at(-1) ?? [];
  return message === undefined ? error : Object.assign(new Error(message), { errno: Number(number) });
}

/** Removes the lines that would keep the other site's GTID. They come before any text of the transaction itself. */
async function* withoutIdentity(script: AsyncIterable<Buffer>): AsyncGenerator<Buffer, void> {
  let start: string | undefined = '';
  for await (const chunk of script) {
    if (start === undefined) {
      yield chunk;
      continue;
    }
    start += chunk.toString('latin1');
    const [head] = /^[^]*?gtid_seq_no=.*\n/.exec(start) ?? [];
    if (head === undefined) continue;
    yield Buffer.from(head.replaceAll(IDENTITY, '') + start.slice(head.length), 'latin1');
    start = undefined;
  }
  if (start !== undefined) throw new OperationError('mariadb-binlog has printed no transaction');
}
