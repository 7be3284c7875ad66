/**
 * NATS JetStream as a baseline for the ledger: one server that syncs before acknowledging, and a minimal client
 * (https://docs.nats.io/reference/reference-protocols/nats-protocol). Waiting entries share an atomic batch that is
 * synced once, because single entries take more than ten times as long.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { freePort } from '@holdfast/testing/free-port';

const VERSION = 'v2.15.3';
export const HOW_TO_GET = `go install github.com/nats-io/nats-server/v2@${VERSION}`;
const START_TIMEOUT = 20_000;
const SUBJECT = 'entries';
const INBOX = '_INBOX.bench';
/** The batch size limit and the number of concurrent batches. More is no faster. */
const MOST = 1_000;
const AT_ONCE = 4;

export interface JetStream extends AsyncDisposable {
  /** Resolves when the entry is acknowledged. */
  readonly append: (payload: string) => Promise<unknown>;
}

/** Returns undefined if nats-server is neither on the PATH nor in Go's bin folder. */
export async function startJetStream(): Promise<JetStream | undefined> {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-bench-nats-'));
  const port = await freePort();
  const file = join(folder, 'server.conf');
  const store = JSON.stringify(join(folder, 'data'));
  await writeFile(
    file,
    `listen: "127.0.0.1:${port}"\njetstream { store_dir: ${store}, sync_interval: always }\n`,
  );
  const env = { ...process.env, PATH: `${process.env['PATH'] ?? ''}:${join(homedir(), 'go', 'bin')}` };
  const command = ['--pdeathsig', 'KILL', 'nats-server', '--config', file];
  const child = spawn('setpriv', command, { env, stdio: 'ignore' });
  const over = new AbortController();
  const ended = once(child, 'exit').then(() => over.abort());
  const end = async (): Promise<void> => {
    child.kill('SIGKILL');
    await ended;
    await rm(folder, { recursive: true, force: true });
  };
  const socket = await connected(port, over.signal);
  if (socket === undefined) {
    await end();
    return undefined;
  }
  const client = new Client(socket);
  const stream = { name: 'bench', subjects: [SUBJECT], storage: 'file', allow_atomic: true };
  await client.ask('$JS.API.STREAM.CREATE.bench', JSON.stringify(stream));
  return {
    append: (payload) => client.append(payload),
    [Symbol.asyncDispose]: async () => {
      socket.destroy();
      await end();
    },
  };
}

/** Returns undefined if the server has exited. */
async function connected(port: number, over: AbortSignal): Promise<Socket | undefined> {
  const limit = AbortSignal.timeout(START_TIMEOUT);
  while (!over.aborted) {
    const socket = connect({ port, host: '127.0.0.1', noDelay: true });
    const isOpen = await once(socket, 'connect').then(
      () => true,
      () => false,
    );
    if (isOpen) return socket;
    limit.throwIfAborted();
    await delay(20);
  }
  return undefined;
}

interface Pending extends PromiseWithResolvers<unknown> {
  readonly payload: string;
}

class Client {
  readonly #socket: Socket;
  /** The pending requests, by reply subject. */
  readonly #asked = new Map<string, PromiseWithResolvers<unknown>>();
  #count = 0;
  #rest = '';
  #pending: Pending[] = [];
  #sending = 0;

  constructor(socket: Socket) {
    this.#socket = socket;
    socket.setEncoding('latin1').on('data', (text: string) => this.#read(text));
    socket.on('error', () => undefined).on('close', () => this.#fail(new Error('NATS has gone')));
    socket.write(`CONNECT {"verbose":false,"pedantic":false,"headers":true}\r\nSUB ${INBOX}.* 1\r\n`);
  }

  ask(subject: string, payload: string): Promise<unknown> {
    const { inbox, promise } = this.#expect();
    this.#socket.write(`PUB ${subject} ${inbox} ${Buffer.byteLength(payload)}\r\n${payload}\r\n`);
    return promise;
  }

  append(payload: string): Promise<unknown> {
    const pending = { payload, ...Promise.withResolvers<unknown>() };
    this.#pending.push(pending);
    // Deferring the send lets entries from the same tick share a batch.
    queueMicrotask(() => void this.#send());
    return pending.promise;
  }

  async #send(): Promise<void> {
    if (this.#pending.length === 0 || this.#sending >= AT_ONCE) return;
    const batch = this.#pending.splice(0, MOST);
    this.#sending += 1;
    const { inbox, promise } = this.#expect();
    this.#socket.write(
      batch.map(({ payload }, at) => message(payload, at + 1, batch.length, inbox)).join(''),
    );
    await promise.then(
      () => batch.forEach(({ resolve }) => resolve(undefined)),
      (error: unknown) => batch.forEach(({ reject }) => reject(error)),
    );
    this.#sending -= 1;
    await this.#send();
  }

  #expect(): { readonly inbox: string; readonly promise: Promise<unknown> } {
    this.#count += 1;
    const inbox = `${INBOX}.${this.#count}`;
    const answer = Promise.withResolvers<unknown>();
    this.#asked.set(inbox, answer);
    return { inbox, promise: answer.promise };
  }

  #read(text: string): void {
    this.#rest += text;
    let from = 0;
    for (let end = this.#rest.indexOf('\r\n'); end !== -1; end = this.#rest.indexOf('\r\n', from)) {
      const line = this.#rest.slice(from, end);
      const [word, inbox = '', , size] = line.split(' ');
      const body = end + 2;
      const next = word === 'MSG' ? body + Number(size) + 2 : body;
      if (next > this.#rest.length) break;
      if (word === 'MSG') this.#settle(inbox, this.#rest.slice(body, next - 2));
      else if (word === 'PING') this.#socket.write('PONG\r\n');
      else if (word === '-ERR') this.#fail(new Error(`NATS refuses: ${line}`));
      from = next;
    }
    this.#rest = this.#rest.slice(from);
  }

  #settle(inbox: string, body: string): void {
    const answer = this.#asked.get(inbox);
    this.#asked.delete(inbox);
    if (body.includes('"error"')) answer?.reject(new Error(`NATS refuses: ${body}`));
    else answer?.resolve(body);
  }

  #fail(error: Error): void {
    for (const { reject } of this.#asked.values()) reject(error);
    this.#asked.clear();
  }
}

/** Formats one message of a batch. The batch's id is the reply subject of its last message. */
function message(payload: string, number: number, count: number, inbox: string): string {
  const isLast = number === count;
  const headers = [
    'NATS/1.0',
    `Nats-Batch-Id: ${inbox}`,
    `Nats-Batch-Sequence: ${number}`,
    ...(isLast ? ['Nats-Batch-Commit: 1'] : []),
  ];
  const head = `${headers.join('\r\n')}\r\n\r\n`;
  const sizes = `${head.length} ${head.length + Buffer.byteLength(payload)}`;
  return `HPUB ${SUBJECT} ${isLast ? `${inbox} ` : ''}${sizes}\r\n${head}${payload}\r\n`;
}
