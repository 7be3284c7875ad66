/** What a long-running process receives from the command line. */
import type { Environment } from './environment.ts';

export interface DaemonContext {
  readonly cwd: string;
  readonly env: Environment;
  readonly stdout: { write(text: string): unknown };
  readonly stderr: { write(text: string): unknown };
  /** Aborted at the first SIGINT, SIGTERM or SIGHUP, which requests an orderly shutdown. */
  readonly interrupted: AbortSignal;
  /** Aborted at the second signal, which requests an immediate one. */
  readonly hurried: AbortSignal;
}
