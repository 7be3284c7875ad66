/** What `holdfast run` asks of either platform. */
import type { ProgramStreams } from './database/sql-access.ts';

export interface OneOffCommand {
  readonly service: string;
  /** The program and its arguments. */
  readonly command: readonly string[];
  /** Uses the account that may change the schema. */
  readonly migrator: boolean;
  /** Only a cluster calls it, because opening stdin in Node changes it for a child process that inherits it. */
  readonly streams: () => ProgramStreams;
}
