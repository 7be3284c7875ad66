/** Finds what tests would download. The runner fetches it beforehand, because the sandboxes have no network. */
import { testCodeOf } from './test-code.ts';

export interface Downloads {
  /** The arguments of `cachedProgram`. */
  readonly programs: readonly string[];
  /** Returns whether the tests or their helpers call this function. */
  readonly calls: (name: string) => boolean;
}

export function downloadsOf(files: readonly string[], read: (file: string) => string): Downloads {
  const code = testCodeOf(files, read).text;
  const programs = [...code.matchAll(/cachedProgram\('([\w.-]+)'\)/g)].map(([, name = '']) => name);
  // A cluster fetches this one itself, but compiling it would starve the tests beside it.
  if (files.some((file) => /kubernetes\/cloud\./.test(file))) programs.push('kube-network-policies');
  return {
    programs: [...new Set(programs)],
    calls: (name) => new RegExp(`(?<!function )\\b${name}\\(`).test(code),
  };
}
