/** The format version of a state folder. Version 1 kept the lease and all members inside the first member's folder. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isMissing, writeJson } from '@holdfast/base/files';

export const STATE_VERSION = 2;

/** Returns the version of the state folder at `root`: undefined if it has none yet, and null if it is unreadable. */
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
