import type { UpkeepParts } from '../agent/upkeep-parts.ts';

export class DiskWatch {
  readonly parts: UpkeepParts;
  warnings: readonly string[] = [];

  constructor(parts: UpkeepParts) {
    this.parts = parts;
  }

  /** Runs until the signal is aborted, and never rejects. */
  async run(_signal: AbortSignal): Promise<void> {}
}
