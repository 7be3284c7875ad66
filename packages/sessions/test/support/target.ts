/** An implementation of docs/internals/session-handoff-protocol.md under test, and a controller that sends it tables. */
import { decodeHandoffTable } from '../../src/protocol/table-form.ts';
import type { Member, HandoffTable } from '../../src/protocol/handoff-table.ts';
import { encoded, nextTable, NO_TABLE, type TestSeat, type TestTable } from './table.ts';

export const ANSWER_MS = 120_000;

/** A running implementation that has no table yet. */
export interface Target extends AsyncDisposable {
  /** The URL of its handoff API. */
  readonly url: string;
  /** The URL at which it serves users. */
  readonly http: string;
  readonly token: string;
  /** Its instance id. */
  readonly id: string;
}

export class Controller {
  readonly #target: Target;
  readonly #members: readonly Member[];
  table: TestTable = NO_TABLE;

  constructor(target: Target, members: readonly Member[]) {
    this.#target = target;
    this.#members = members;
  }

  /** Publishes and sends the next table, in which every slot has these members. */
  async publish(seat: TestSeat, gone: readonly string[] = []): Promise<Response> {
    this.table = nextTable(this.table, this.#members, { gone, seat: () => seat });
    return this.tell(this.table);
  }

  /** Publishes a table without sending it. */
  miss(seat: TestSeat): void {
    this.table = nextTable(this.table, this.#members, { seat: () => seat });
  }

  tell(table: TestTable): Promise<Response> {
    return send(this.#target, 'PUT', '/table', JSON.stringify(encoded(table)));
  }
}

/** Sends a request to the handoff API. */
export function send(target: Target, method: string, path: string, body?: string): Promise<Response> {
  const headers = { authorization: `Bearer ${target.token}` };
  const signal = AbortSignal.timeout(ANSWER_MS);
  return fetch(`${target.url}${path}`, { method, headers, signal, ...(body === undefined ? {} : { body }) });
}

export async function shownTable(target: Target): Promise<HandoffTable> {
  return decodeHandoffTable(await (await send(target, 'GET', '/table')).json());
}

export async function state(target: Target): Promise<Record<string, unknown>> {
  return (await (await send(target, 'GET', '/state')).json()) as Record<string, unknown>;
}
