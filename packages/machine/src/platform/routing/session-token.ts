/** The token with which a service's instances and the controller authenticate handoff requests. */
import { join } from 'node:path';
import { generatedSecret } from '../state/secret-store.ts';
import type { StateFolder } from '../state/state-folder.ts';

const TOKEN_BYTES = 24;

/** Returns the service's token, and generates it on first use. */
export function sessionToken(state: StateFolder, service: string): Promise<string> {
  return generatedSecret(state, tokenName(service), TOKEN_BYTES);
}

/** Returns the path of the file (mode 0600) from which instances read the token. */
export async function sessionTokenFile(state: StateFolder, service: string): Promise<string> {
  await sessionToken(state, service);
  return join(state.generated, tokenName(service));
}

function tokenName(service: string): string {
  return `${service}/session-token`;
}
