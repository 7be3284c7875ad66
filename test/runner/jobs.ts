/** Builds the jobs that run test files, alone or several in one process. */
import { fileURLToPath } from 'node:url';
import type { Job } from './process-run.ts';

const sandbox = fileURLToPath(new URL('sandbox', import.meta.url));
/** A finished test file exits, whatever handles it has left open. */
const TEST = ['node', '--import=./test/runner/same-cases.ts', '--test-reporter=spec', '--test-force-exit'];

/** Style, types and format. */
export const lint: Job = {
  name: 'lint, types, format',
  hasTests: false,
  command: () => ['npm', 'run', '--silent', 'lint'],
};

/** Runs a file in its own namespaces, as if it were alone on this machine (see `sandbox`). */
export function alone(file: string): Job {
  return { name: file, hasTests: true, command: (folder) => [sandbox, folder, ...TEST, file] };
}

/** Runs a file without a sandbox. */
export function here(file: string): Job {
  return { name: file, hasTests: true, command: () => [...TEST, file] };
}

/**
 * Distributes pure test files over a few processes, because starting one for each would take longer than their tests.
 */
export function together(files: readonly string[], processes: number): Job[] {
  const [first] = files;
  if (first === undefined) return [];
  if (files.length === 1) return [here(first)];
  return Array.from({ length: Math.min(processes, files.length) }, (_, at) => {
    const dealt = files.filter((_, index) => index % processes === at);
    return {
      name: `${dealt.length} files that only compute (${at + 1} of ${processes})`,
      hasTests: true,
      command: () => [...TEST, '--test', '--test-isolation=none', ...dealt],
    };
  });
}
