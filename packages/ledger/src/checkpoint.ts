/**
 * Signs and verifies checkpoints (https://c2sp.org/tlog-checkpoint), as Ed25519 signed notes
 * (https://c2sp.org/signed-note). Pure.
 */
import { createPrivateKey, createPublicKey, hash, sign, verify, type KeyObject } from 'node:crypto';
import { UserError } from '@holdfast/base';

export interface Checkpoint {
  /** The log's identity, which is also the key's name. */
  readonly origin: string;
  readonly size: number;
  readonly root: Buffer;
}

/** The signature type byte for Ed25519. */
const ED25519 = Buffer.from([1]);
const ID_BYTES = 4;
const SEED_BYTES = 32;
/** The prefixes of a raw 32-byte Ed25519 key in PKCS #8 and SPKI (RFC 8410). */
const PRIVATE = Buffer.from('302e020100300506032b657004220420', 'hex');
const PUBLIC = Buffer.from('302a300506032b6570032100', 'hex');

/** @param seed 32 random bytes in base64url */
export function signingKey(seed: string): KeyObject {
  const bytes = Buffer.from(seed, 'base64url');
  if (bytes.length !== SEED_BYTES) throw new UserError("the ledger's key must be 32 bytes in base64url");
  return createPrivateKey({ key: Buffer.concat([PRIVATE, bytes]), format: 'der', type: 'pkcs8' });
}

/** Returns the public key that verifies a log's checkpoints, as `ORIGIN+ID+KEY`. */
export function verifierKey(origin: string, key: KeyObject): string {
  const bytes = publicBytes(key);
  const id = keyId(origin, bytes).toString('hex');
  return `${origin}+${id}+${Buffer.concat([ED25519, bytes]).toString('base64')}`;
}

export function signCheckpoint({ origin, size, root }: Checkpoint, key: KeyObject): string {
  const text = `${origin}\n${size}\n${root.toString('base64')}\n`;
  const signature = Buffer.concat([keyId(origin, publicBytes(key)), sign(null, Buffer.from(text), key)]);
  return `${text}\n— ${origin} ${signature.toString('base64')}\n`;
}

/**
 * Parses a checkpoint without verifying its signature.
 * @throws UserError if it is malformed
 */
export function parseCheckpoint(note: string): Checkpoint {
  const [origin = '', size = '', root = ''] = note.split('\n');
  if (origin === '' || !/^(0|[1-9]\d{0,15})$/.test(size) || strictBase64(root).length !== 32)
    throw new UserError('this is not a checkpoint: expected the log name, size and root on separate lines');
  return { origin, size: Number(size), root: Buffer.from(root, 'base64') };
}

/**
 * Verifies and parses a checkpoint.
 * @throws UserError unless `verifier` signed it for its own origin
 */
export function openCheckpoint(note: string, verifier: string): Checkpoint {
  const checkpoint = parseCheckpoint(openNote(note, verifier));
  const { name } = parseVerifier(verifier);
  if (checkpoint.origin === name) return checkpoint;
  throw new UserError(`the checkpoint is about the log ${checkpoint.origin}, the key is for ${name}`);
}

/**
 * Verifies a signed note and returns its text.
 * @throws UserError unless `verifier` signed it
 */
export function openNote(note: string, verifier: string): string {
  const { name, id, key } = parseVerifier(verifier);
  const end = note.lastIndexOf('\n\n') + 1;
  const text = note.slice(0, end);
  const isSigned = note
    .slice(end + 1)
    .split('\n')
    .some((line) => {
      const [, dash, signer, encoded = ''] = /^(\S+) (\S+) (\S+)$/.exec(line) ?? [];
      const bytes = strictBase64(encoded);
      if (dash !== '—' || signer !== name || !bytes.subarray(0, ID_BYTES).equals(id)) return false;
      return verify(null, Buffer.from(text), key, bytes.subarray(ID_BYTES));
    });
  if (end > 0 && isSigned) return text;
  throw new UserError(`the checkpoint is not signed by ${name}`);
}

function parseVerifier(text: string): { name: string; id: Buffer; key: KeyObject } {
  const [, name = '', id = '', encoded = ''] = /^([^\s+]+)\+([0-9a-f]{8})\+(\S+)$/.exec(text.trim()) ?? [];
  const bytes = Buffer.from(encoded, 'base64').subarray(1);
  if (bytes.length !== 32 || !keyId(name, bytes).equals(Buffer.from(id, 'hex')))
    throw new UserError(
      'this is not the public key of a log: expected NAME+ID+KEY, as `holdfast ledger key` prints it',
    );
  const key = createPublicKey({ key: Buffer.concat([PUBLIC, bytes]), format: 'der', type: 'spki' });
  return { name, id: Buffer.from(id, 'hex'), key };
}

/** Node's decoder skips characters that are not base64. This one returns no bytes unless the text is canonical. */
function strictBase64(text: string): Buffer {
  const bytes = Buffer.from(text, 'base64');
  return bytes.toString('base64') === text ? bytes : Buffer.alloc(0);
}

/** Public keys are cached, because exporting one takes longer than signing. */
const exported = new WeakMap<KeyObject, Buffer>();

function publicBytes(key: KeyObject): Buffer {
  const bytes = exported.get(key) ?? exportPublic(key);
  exported.set(key, bytes);
  return bytes;
}

function exportPublic(key: KeyObject): Buffer {
  const publicKey = key.type === 'private' ? createPublicKey(key) : key;
  return publicKey.export({ format: 'der', type: 'spki' }).subarray(-32);
}

function keyId(name: string, publicKey: Buffer): Buffer {
  return hash('sha256', Buffer.concat([Buffer.from(`${name}\n`), ED25519, publicKey]), 'buffer').subarray(
    0,
    ID_BYTES,
  );
}
