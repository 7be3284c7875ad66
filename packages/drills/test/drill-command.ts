/** Runs `drill` as a user does, and reads what it says. */
import type { AppFolder } from '@holdfast/machine/testing/app-folder';

/** What a drill says with `--json`. */
export interface Drilled {
  readonly name: string;
  readonly passed: boolean;
  readonly moved: readonly string[];
  readonly lost: readonly string[];
  readonly wrong: readonly string[];
  readonly firstProblem: string | null;
  readonly notBack?: string;
  readonly requests: number;
  readonly lostSessions: readonly { readonly user: number; readonly what: string }[];
  readonly failed: readonly { readonly user: number; readonly what: string }[];
}

/** A drill may take this long on a busy machine, including the recovery, in ms. */
const DRILL_TIMEOUT_MS = 300_000;

/** @returns what it said, and its exit code */
export async function drill(
  app: AppFolder,
  name: string,
): Promise<{ readonly code: number | null; readonly drills: readonly Drilled[]; readonly output: string }> {
  const args = ['drill', name, '--calm', '1s', '--json'];
  const { code, stdout, stderr } = await app.run(args, DRILL_TIMEOUT_MS);
  const { drills = [] } = JSON.parse(stdout) as { readonly drills?: readonly Drilled[] };
  return { code, drills, output: stdout + stderr };
}
