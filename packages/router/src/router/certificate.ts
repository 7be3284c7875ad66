/**
 * Reads the routers' TLS certificate from the PEM texts of a secret. It is validated before HAProxy gets it, so that an
 * invalid certificate or a wrong key never replaces a working one.
 */
import { createPrivateKey, X509Certificate, type KeyObject } from 'node:crypto';
import { orUndefined, UserError } from '@holdfast/base';

/** The keys of a kubernetes.io/tls Secret, which are also the file names on a machine. */
export const CERTIFICATE_KEY = 'tls.crt';
export const PRIVATE_KEY = 'tls.key';

export interface Certificate {
  /** The chain and the private key in the form that HAProxy reads. It is a secret. */
  readonly pem: string;
  /** The beginning and the end of its validity, in ms since the epoch. */
  readonly begins: number;
  readonly expires: number;
}

/** A command and its payload must fit into HAProxy's 16 KiB buffer. */
const LONGEST = 15_000;
const DAY = 86_400_000;
/** A 90-day certificate is normally renewed 30 days before it expires. */
const SOON = 14 * DAY;
const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----[\s\S]+?-----END \1-----/g;

/**
 * @param chain the leaf certificate, followed by the intermediates
 * @param source names the secret in error messages
 * @throws UserError when they are not a certificate and its private key; the message contains nothing of the key
 */
export function readCertificate(chain: string, key: string, source: string): Certificate {
  const blocks = blocksOf(chain).filter((block) => block.includes('CERTIFICATE'));
  const [leaf = ''] = blocks;
  // OpenSSL's errors are dropped, because they may quote part of the input.
  const certificate = orUndefined(() => new X509Certificate(leaf));
  if (certificate === undefined)
    throw new UserError(`${source}: ${CERTIFICATE_KEY} is not a certificate in PEM`);
  const [keyBlock = ''] = blocksOf(key).filter((block) => block.includes('PRIVATE KEY'));
  const privateKey = orUndefined(() => createPrivateKey(keyBlock));
  if (privateKey === undefined)
    throw new UserError(`${source}: ${PRIVATE_KEY} is not a private key in PEM without a password`);
  if (!fits(certificate, privateKey))
    throw new UserError(
      `${source}: ${PRIVATE_KEY} is not the key of the first certificate in ${CERTIFICATE_KEY}`,
    );
  const pem = `${[...blocks, keyBlock].join('\n')}\n`;
  if (pem.length > LONGEST)
    throw new UserError(
      `${source}: certificates and key have ${pem.length} characters; HAProxy takes ${LONGEST}`,
    );
  return { pem, begins: Date.parse(certificate.validFrom), expires: Date.parse(certificate.validTo) };
}

/**
 * Returns a warning if the certificate has expired or expires soon.
 * @param now in ms since the epoch
 * @param secret names the certificate if there are several
 */
export function expiryWarning({ expires }: Certificate, now: number, secret?: string): string | undefined {
  const left = expires - now;
  if (left >= SOON) return undefined;
  const day = new Date(expires).toISOString().slice(0, 10);
  const which = secret === undefined ? 'the certificate' : `the certificate in "${secret}"`;
  if (left <= 0) return `${which} expired on ${day}: browsers refuse it`;
  return `${which} expires on ${day}, in ${(left / DAY).toFixed(1)} days`;
}

/** Whether a text contains what `expiryWarning` returns. */
export function hasExpiryWarning(text: string): boolean {
  return /\bexpire[sd] on \d{4}-/.test(text);
}

function fits(certificate: X509Certificate, key: KeyObject): boolean {
  return orUndefined(() => certificate.checkPrivateKey(key)) ?? false;
}

/** Extracts the PEM blocks and removes empty lines, which would end an HAProxy command. */
function blocksOf(text: string): string[] {
  return [...text.matchAll(BLOCK)].map(([block]) => block.replaceAll(/\s*\n\s*/g, '\n'));
}
