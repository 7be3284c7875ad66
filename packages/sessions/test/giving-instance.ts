/** A fake instance that hands off any slots it is asked for, and records the requests and tables that it receives. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import type { Member } from '../src/protocol/handoff-table.ts';

export interface GivingInstance extends AsyncDisposable {
  readonly member: Member;
  /** How many slots it was asked for, each time. */
  readonly asked: number[];
  /** The tables that it received: the epoch, and `changes` or `whole`. */
  readonly received: string[];
}

export interface GivingOptions {
  /** It accepts only whole tables. */
  readonly isPlain?: boolean;
  /** Called when it is asked for slots, before it answers. */
  readonly onAsked?: () => void;
}

export async function givingInstance(
  id: string,
  { isPlain = false, onAsked }: GivingOptions = {},
): Promise<GivingInstance> {
  const asked: number[] = [];
  const received: string[] = [];
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      const { slots, epoch } = JSON.parse(body) as { slots?: unknown; epoch: number };
      if (request.url === '/hand-over') {
        asked.push((slots as number[]).length);
        onAsked?.();
      } else received.push(`${epoch} ${slots === undefined ? 'changes' : 'whole'}`);
      response.statusCode = isPlain && slots === undefined ? 400 : 200;
      response.end(JSON.stringify({ epoch, slots }));
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    member: { id, incarnation: `${id}/1`, url, http: url },
    asked,
    received,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      server.close();
      await once(server, 'close');
    },
  };
}
