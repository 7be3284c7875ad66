/**
 * Generates the key and certificate that all servers of one database share. Each server accepts only this certificate.
 * Without it, any process that can reach their ports could join a Galera cluster or read the replication traffic. The
 * certificate is self-signed, never expires, and follows RFC 5280.
 */
import { generateKeyPairSync, randomBytes, sign } from 'node:crypto';

/** ASN.1 tags. */
const SEQUENCE = 0x30;
const SET = 0x31;
const INTEGER = 0x02;
const BIT_STRING = 0x03;
const OCTET_STRING = 0x04;
const UTF8 = 0x0c;
const UTC_TIME = 0x17;
const GENERALIZED_TIME = 0x18;

/** ASN.1 object identifiers, including their tag. */
const ECDSA_WITH_SHA256 = Buffer.from('06082a8648ce3d040302', 'hex');
const COMMON_NAME = Buffer.from('0603550403', 'hex');
const BASIC_CONSTRAINTS = Buffer.from('0603551d13', 'hex');
const TRUE = Buffer.from('0101ff', 'hex');

/** Returns a new key and certificate as PEM. */
export function makeGroupCertificate(): string {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const algorithm = element(SEQUENCE, ECDSA_WITH_SHA256);
  const name = element(SEQUENCE, element(SET, element(SEQUENCE, COMMON_NAME, text(UTF8, 'holdfast'))));
  const always = element(
    SEQUENCE,
    text(UTC_TIME, '700101000000Z'),
    text(GENERALIZED_TIME, '99991231235959Z'),
  );
  const isAuthority = element(
    SEQUENCE,
    BASIC_CONSTRAINTS,
    TRUE,
    element(OCTET_STRING, element(SEQUENCE, TRUE)),
  );
  const content = element(
    SEQUENCE,
    // Version 3.
    element(0xa0, element(INTEGER, Buffer.from([2]))),
    // The leading 1 keeps the random serial number positive.
    element(INTEGER, Buffer.from([1]), randomBytes(15)),
    algorithm,
    name,
    always,
    name,
    publicKey.export({ type: 'spki', format: 'der' }),
    element(0xa3, element(SEQUENCE, isAuthority)),
  );
  const signature = element(BIT_STRING, Buffer.from([0]), sign('sha256', content, privateKey));
  const certificate = element(SEQUENCE, content, algorithm, signature).toString('base64');
  const lines = certificate.match(/.{1,64}/g) ?? [];
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' });
  return `${key}-----BEGIN CERTIFICATE-----\n${lines.join('\n')}\n-----END CERTIFICATE-----\n`;
}

function element(tag: number, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  return Buffer.concat([Buffer.from([tag, ...lengthOf(content)]), content]);
}

function text(tag: number, content: string): Buffer {
  return element(tag, Buffer.from(content));
}

/** Encodes a DER length: either one byte, or a byte count followed by those bytes. */
function lengthOf({ length }: Buffer): number[] {
  if (length < 0x80) return [length];
  return length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
}
