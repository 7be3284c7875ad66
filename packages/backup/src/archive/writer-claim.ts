/**
 * Tells an installation from its clones, which have the same id. The writer keeps drawing new tokens, and stores each on its own
 * disk before an entry has it. So the archive's last entry soon has a token that neither a clone nor an older disk knows.
 */
import { randomBytes } from 'node:crypto';
import * as z from 'zod';
import type { Entry } from './archive.ts';
import { decodeNote, encodeNote } from './format.ts';

/** Where an installation keeps its claim: a file on a machine, and a ConfigMap on Kubernetes. */
export interface ClaimStore {
  read(): Promise<string | undefined>;
  write(text: string): Promise<void>;
  /** Names the running machine and its disk, if a new process can expect to have the same ones as the last. */
  host(): Promise<Host | undefined>;
}

const hostSchema = z.object({ boot: z.string(), device: z.string() });
export type Host = z.infer<typeof hostSchema>;

/** Each of `adopted`, `diverged` and `closed` is the digest of an entry, and counts only while that is the last one. */
const claimSchema = z.object({
  tokens: z.array(z.string()),
  host: hostSchema.optional(),
  /** This installation was restored from the archive, but could not write to it. */
  adopted: z.string().optional(),
  /** The database was seen not to continue it, which cannot be seen any more once the binary log is purged. */
  diverged: z.string().optional(),
  /** The backup process stopped with everything archived. */
  closed: z.string().optional(),
});
export type Claim = z.infer<typeof claimSchema>;

/** Older tokens are kept for an archive that has lost its last entries. */
const KEPT_TOKENS = 8;
/** An entry gets a new token if the last one is this many ms old. */
export const TOKEN_LIFE = 15_000;
/** A running writer has used a new token after this many ms, even if its application is idle. */
const RENEWED_WITHIN = 75_000;

/** @returns undefined for an installation that has never had one, or has lost it */
export async function readClaim(store: ClaimStore): Promise<Claim | undefined> {
  return decodeNote((await store.read()) ?? '', claimSchema);
}

export async function changeClaim(
  store: ClaimStore,
  change: (claim: Claim) => Partial<Claim>,
): Promise<void> {
  const claim = (await readClaim(store)) ?? { tokens: [] };
  await store.write(encodeNote(claimSchema.parse({ ...claim, ...change(claim) })));
}

/** Returns a token that is stored and may be used. The last entry's stays valid, because the next one may never be written. */
export async function newToken(store: ClaimStore, ownHead: Entry | undefined): Promise<string> {
  const token = randomBytes(8).toString('hex');
  const host = await store.host();
  const used = ownHead?.token === undefined ? [] : [ownHead.token];
  await changeClaim(store, ({ tokens }) => ({
    tokens: [...tokens.filter((one) => !used.includes(one)), ...used, token].slice(-KEPT_TOKENS),
    host,
  }));
  return token;
}

/** Returns who wrote an entry. Entries of Holdfast 0.3 have no token. Pure. */
export function authorOf(
  entry: Entry,
  writer: string,
  claim: Claim | undefined,
): 'this' | 'clone' | 'another' {
  if (entry.digest === claim?.adopted) return 'this';
  if (entry.writer !== writer) return 'another';
  return entry.token === undefined || claim?.tokens.includes(entry.token) !== false ? 'this' : 'clone';
}

/**
 * Returns for how many ms a new process has to watch the archive before it writes. If its disk was copied from a running machine
 * a moment ago, it has that machine's token, and only the next entry shows that the original is alive. Pure.
 * @param uptime the ms since this machine's boot
 */
export function watchTime(
  head: Entry,
  claim: Claim | undefined,
  host: Host | undefined,
  uptime: number,
): number {
  if (host === undefined || claim?.host === undefined || claim.closed === head.digest) return 0;
  if (claim.host.boot !== host.boot) return Math.max(0, RENEWED_WITHIN - uptime);
  return claim.host.device === host.device ? 0 : RENEWED_WITHIN;
}
