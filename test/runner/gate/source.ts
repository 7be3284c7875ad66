/** Asks git what the working copy holds, with uncommitted changes and new files. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export function git(root: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): string {
  const options = { encoding: 'utf8', env: { ...process.env, ...env }, stdio: 'pipe' } as const;
  return execFileSync('git', ['-C', root, ...args], options).trim();
}

/** Returns the hash of the tree. It uses an index of its own, so that the developer's staged changes stay as they are. */
export function treeOf(root: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'gate-'));
  const env = { GIT_INDEX_FILE: join(folder, 'index') };
  try {
    git(root, ['read-tree', 'HEAD'], env);
    git(root, ['add', '--all'], env);
    return git(root, ['write-tree'], env);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Returns the path and the content's hash of each file of a tree. */
export function filesIn(root: string, tree: string): (readonly [path: string, hash: string])[] {
  const entries = git(root, ['ls-tree', '-rz', tree]).matchAll(/(\w+)\t([^\0]+)/g);
  return [...entries].map(([, hash = '', path = '']) => [path, hash]);
}
