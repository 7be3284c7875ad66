/** Asks a certificate authority when to renew (RFC 9773). It moves that time forward before it revokes a certificate. */
import { X509Certificate } from 'node:crypto';
import { valueAt } from '@holdfast/base';

/** In DER: the extension's OID, then OCTET STRING, SEQUENCE and [0], each with its length, and the key's id. */
const AUTHORITY_KEY_OID = Buffer.from('0603551d23', 'hex');

/** Returns undefined if the authority has no such service. @returns the start of the suggested window, in ms since the epoch */
export async function suggestedRenewal(
  directory: string,
  pem: string,
  signal: AbortSignal,
): Promise<number | undefined> {
  const read = async (url: string): Promise<unknown> => (await fetch(url, { signal })).json();
  const service = valueAt(await read(directory), 'renewalInfo');
  if (typeof service !== 'string') return undefined;
  const information = await read(`${service.replace(/\/$/, '')}/${certificateId(new X509Certificate(pem))}`);
  return Date.parse(String(valueAt(information, 'suggestedWindow', 'start'))) || undefined;
}

function certificateId({ raw, serialNumber }: X509Certificate): string {
  const lengthAt = raw.indexOf(AUTHORITY_KEY_OID) + AUTHORITY_KEY_OID.length + 5;
  const keyId = raw.subarray(lengthAt + 1, lengthAt + 1 + raw.readUInt8(lengthAt));
  // In DER, a positive number never begins with a set bit.
  const serial = Buffer.from(serialNumber.replace(/^(?=[89A-F])/, '00'), 'hex');
  return `${keyId.toString('base64url')}.${serial.toString('base64url')}`;
}
