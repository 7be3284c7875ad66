/**
 * The files in which a job's state outlives the controller. The controller writes `NAME.json` before it starts a run. The
 * run's own shell writes to `NAME.exit` when it begins and when it ends, because only a parent can learn an exit code.
 */
import { mkdir, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { OperationError } from '@holdfast/base';
import { readIfThere, removeFile, unlessMissing, writeFileSafely, writeJson } from '@holdfast/base/files';
import { shellCommand } from '@holdfast/base/text';
import { jobResultSchema } from '@holdfast/engine/status';
import type { StateFolder } from '../state/state-folder.ts';

const recordSchema = z.object({
  /** Every tick up to this time has had its run, without counting `run`. */
  handledUntil: z.number(),
  /** The newest run. */
  run: z
    .object({
      id: z.string(),
      startedAt: z.number(),
      template: z.string(),
      /** The time up to which it covers the ticks. A manual run covers none. */
      until: z.number().optional(),
      stopReason: z.string().optional(),
    })
    .optional(),
  /** The results before `run`, newest first. */
  results: z.array(jobResultSchema),
});

export type JobRecord = z.infer<typeof recordSchema>;

/** What a run's shell has written. */
export interface RunTrace {
  readonly code?: number;
  /** The time of its last write, in ms since the epoch. */
  readonly at: number;
}

export class JobFiles {
  readonly #folder: string;

  constructor({ root }: StateFolder) {
    this.#folder = join(root, 'jobs');
  }

  async names(): Promise<string[]> {
    const files = (await readdir(this.#folder).catch(unlessMissing)) ?? [];
    return files.filter((file) => file.endsWith('.json')).map((file) => file.slice(0, -'.json'.length));
  }

  /** @throws OperationError for an unreadable record */
  async read(name: string): Promise<JobRecord | undefined> {
    const path = this.#path(name, 'json');
    const text = await readIfThere(path);
    try {
      return text === undefined ? undefined : recordSchema.parse(JSON.parse(text));
    } catch (cause) {
      throw new OperationError(`${path} is not a job record; remove it to start the job's schedule over`, {
        cause,
      });
    }
  }

  async write(name: string, record: JobRecord): Promise<void> {
    await mkdir(this.#folder, { recursive: true, mode: 0o700 });
    await writeJson(this.#path(name, 'json'), record);
    // The shell can make the file's content durable, but not its entry in the folder.
    if (record.run === undefined) await writeFileSafely(this.#path(name, 'exit'), '');
  }

  async remove(name: string): Promise<void> {
    for (const ending of ['json', 'exit']) await removeFile(this.#path(name, ending));
  }

  /** Returns undefined if the run's command was never started. */
  async trace(name: string, id: string): Promise<RunTrace | undefined> {
    const path = this.#path(name, 'exit');
    const [written, code] = ((await readIfThere(path)) ?? '').trim().split('\n');
    if (written !== id) return undefined;
    return {
      at: Math.round((await stat(path)).mtimeMs),
      ...(code === undefined ? {} : { code: Number(code) }),
    };
  }

  /** Wraps a command in the shell that leaves the trace. The shell outlasts SIGTERM, so that the command has time to exit. */
  command(name: string, id: string, command: string): { program: string; args: string[] } {
    const script =
      'file=$1; echo "$2" >"$file" && sync "$file" || exit; shift 2; trap : TERM; "$@"; echo $? >>"$file"';
    const { program, args } = shellCommand(command);
    return {
      program: '/bin/sh',
      args: ['-c', script, 'job', this.#path(name, 'exit'), id, program, ...args],
    };
  }

  #path(name: string, ending: string): string {
    return join(this.#folder, `${name}.${ending}`);
  }
}
