/** A client's socket after its login, with backpressure in both directions. */
import type { Socket } from 'node:net';
import type { LoginChannel } from './client-login.ts';
import { ClientInput, isWhole, LONGEST_HELD } from './protocol/client-input.ts';
import { Compression } from './protocol/compression.ts';
import { ProtocolError } from './protocol/packets.ts';

export interface ClientEvents {
  /** More has arrived, or the client has finished sending. */
  onInput(): void;
  /** The client has read what it was behind with. */
  onDrain(): void;
  onClose(): void;
}

export class ClientConnection implements LoginChannel {
  readonly input = new ClientInput();
  readonly isEncrypted: boolean;
  readonly #socket: Socket;
  #reading: PromiseWithResolvers<void> | undefined;
  #compression: Compression | undefined;
  #hasEnded = false;

  constructor({ socket, isEncrypted }: { socket: Socket; isEncrypted: boolean }, events: ClientEvents) {
    this.#socket = socket;
    this.isEncrypted = isEncrypted;
    const onInput = (): void => (this.#reading === undefined ? events.onInput() : this.#reading.resolve());
    const onEnd = (): void => {
      this.#hasEnded = true;
      onInput();
    };
    socket.on('data', (chunk: Buffer) => {
      (this.#compression ?? this.input).push(chunk);
      onInput();
      if (this.input.size >= LONGEST_HELD) socket.pause();
    });
    socket.on('end', onEnd).on('drain', () => events.onDrain());
    socket.on('close', () => {
      onEnd();
      events.onClose();
    });
    socket.resume();
  }

  /** Whether the client will send nothing more than `input` has. */
  get hasEnded(): boolean {
    return this.#hasEnded && this.#compression?.hasFrame !== true;
  }

  /** Whether the last bytes that were written are still in their buffer. */
  get isWriting(): boolean {
    return this.#socket.writableLength > 0;
  }

  get isBackedUp(): boolean {
    return this.#socket.writableNeedDrain;
  }

  compress(): void {
    this.#compression ??= new Compression();
  }

  write(bytes: Buffer): void {
    this.#socket.write(this.#compression?.frame(bytes) ?? bytes);
  }

  /**
   * Fills `input` up to its limit.
   * @returns whether it has grown at once
   * @throws ProtocolError
   */
  readOn(): boolean {
    if (this.input.size >= LONGEST_HELD) return false;
    if (this.#compression?.hasFrame === true) {
      this.input.push(this.#compression.next());
      return true;
    }
    if (this.#socket.isPaused()) this.#socket.resume();
    return false;
  }

  async read(): Promise<Buffer> {
    for (;;) {
      const next = this.input.peek();
      if (next !== undefined && isWhole(next)) {
        this.input.drop(next);
        return next;
      }
      if (this.readOn()) continue;
      if (next !== undefined || this.hasEnded)
        throw new ProtocolError('the client has not finished its login');
      this.#reading = Promise.withResolvers();
      await this.#reading.promise;
      this.#reading = undefined;
    }
  }

  /** The client still gets what has been written. */
  close(): void {
    if (this.isWriting) this.#socket.destroySoon();
    else this.#socket.destroy();
  }
}
