/** The format version of a state folder. Version 1 kept the lease and all members inside the first member's folder. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isMissing, writeJson } from '../../base/files.ts';

export const STATE_VERSION = 2;

/** What the state folder at `root` says: undefined when it has no version yet, and null when that can't be read. */
export function stateVersion(root: string): unknown {
  try {
    const value: unknown = JSON.parse(readFileSync(versionFile(root), 'utf8'));
    return typeof value === 'object' && value !== null && 'version' in value ? value.version : null;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    if (isMissing(error)) return undefined;
    throw error;
  }
}

export function writeStateVersion(root: string, version = STATE_VERSION): Promise<void> {
  return writeJson(versionFile(root), { version });
}

function versionFile(root: string): string {
  return join(root, 'version.json');
}
