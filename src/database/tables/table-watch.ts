import type { SeveralServers } from '../../app/several-servers.ts';
import type { UpkeepParts } from '../agent/upkeep-parts.ts';

export interface TableWatchParts extends UpkeepParts {
  readonly database: string;
  readonly isPrimary: () => boolean;
}

export class TableWatch {
  readonly parts: TableWatchParts;
  warnings: readonly string[] = [];

  constructor(parts: TableWatchParts) {
    this.parts = parts;
  }

  /** Runs until the signal is aborted, and never rejects. */
  async run(_signal: AbortSignal): Promise<void> {}

  /** Whether the primary may lead a change to this topology. */
  async allows(_topology: SeveralServers): Promise<boolean> {
    return true;
  }
}
