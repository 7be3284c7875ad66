/** Keeps the application's secrets, spec and ledger checkpoints in the archive. */
import { messageOf, OperationError, shortDigest, sleep } from '@holdfast/base';
import type { Archive } from '../archive/archive.ts';
import { stateName } from '../archive/format.ts';
import { archivedSecrets } from '../archived-secrets.ts';
import type { Installation } from '../installation.ts';
import type { LogArchiver } from './log-archiver.ts';

/** All values are in ms. Checkpoints change all the time, and a restore only uses them to name the lost receipts. */
const TIMING = { poll: 2_000, checkpoints: 60_000, patience: 30_000 } as const;

export class StateKeeper {
  readonly #installation: Installation;
  readonly #archive: Archive;
  readonly #archiver: LogArchiver;
  #stored: Stored | undefined;
  #failingSince: number | undefined;
  problem: string | undefined;

  constructor(installation: Installation, archive: Archive, archiver: LogArchiver) {
    this.#installation = installation;
    this.#archive = archive;
    this.#archiver = archiver;
  }

  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        await this.store();
        this.problem = undefined;
        this.#failingSince = undefined;
      } catch (error) {
        this.#failingSince ??= performance.now();
        if (performance.now() - this.#failingSince > TIMING.patience) this.problem = messageOf(error);
      }
      await sleep(TIMING.poll, signal);
    }
  }

  /** @param isForced stores new checkpoints too, however recent the last ones are */
  async store(isForced = false): Promise<void> {
    const key = await this.#installation.seed();
    if (key === undefined) throw new OperationError("the installation's backup key is missing");
    const { settings, env } = this.#installation;
    const read = await this.#installation.readState();
    const state = { key, ...read, secrets: archivedSecrets(read.secrets, settings, env) };
    const digestOf = (value: object): string =>
      shortDigest(JSON.stringify([value, this.#archive.keys.recipients]));
    const next = {
      all: digestOf(state),
      essentials: digestOf({ ...state, checkpoints: {} }),
      at: performance.now(),
    };
    if (!isDue(this.#stored, next, isForced)) return;
    const name = stateName((this.#archiver.head?.number ?? 0) + 1, next.all);
    await this.#archive.writeState(name, state);
    this.#stored = next;
    this.#archiver.state = name;
  }
}

interface Stored {
  readonly all: string;
  readonly essentials: string;
  readonly at: number;
}

function isDue(stored: Stored | undefined, next: Stored, isForced: boolean): boolean {
  if (stored?.essentials !== next.essentials) return true;
  return stored.all !== next.all && (isForced || next.at - stored.at > TIMING.checkpoints);
}
