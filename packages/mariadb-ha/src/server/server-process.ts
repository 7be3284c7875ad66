/** The interface through which a supervisor controls the MariaDB process, on a machine or in a pod. */

/** The server's most recent run. Times are in ms on the supervisor's clock. */
export interface ServerRun {
  /** When it first responded. */
  readonly readyAt?: number | undefined;
  readonly exitedAt?: number | undefined;
  /** How it exited, as a message for the user. */
  readonly exit?: string | undefined;
  /** The number of consecutive exits without a stable run in between. */
  readonly failures: number;
}

export interface ServerCommand {
  readonly program: string;
  readonly args: readonly string[];
  /** The port that it will listen on. */
  readonly port: number;
}

/**
 * On a machine the process outlives its supervisor, and the next supervisor adopts it through `run`. In a pod it dies
 * with its agent, so `run` starts out undefined.
 */
export interface ServerProcess {
  readonly run: ServerRun | undefined;
  /** @throws if the process could not be started */
  start(command: ServerCommand): Promise<void>;
  signal(signal: 'SIGTERM' | 'SIGKILL'): void;
  noteReady(at: number): Promise<void>;
}

export function isRunning(run: ServerRun | undefined): boolean {
  return run !== undefined && run.exitedAt === undefined;
}
