/** How the user's machine reaches an application's database, with the driver and with MariaDB's own programs. */
import type { Readable, Writable } from 'node:stream';
import type { WriteStream } from 'node:tty';
import type { App } from '@holdfast/spec';

export interface SqlAccess extends AsyncDisposable {
  readonly app: App;
  /** Works from this process until the access is disposed. It contains a password. */
  readonly url: string;
  /**
   * Runs a program with the address and the login. Interrupting the target stops it, unless it has a terminal.
   * @returns its exit code, or undefined if it was killed or its connection was lost
   */
  run(program: ClientProgram, args: readonly string[], streams: ProgramStreams): Promise<number | undefined>;
}

export type ClientProgram = 'mariadb' | 'mariadb-dump';

export interface ProgramStreams {
  readonly stdin?: Readable | undefined;
  readonly stdout: Writable;
  readonly stderr: Writable;
  /** The user's terminal, if the program is interactive. The streams are then those of that terminal. */
  readonly terminal?: WriteStream | undefined;
}
