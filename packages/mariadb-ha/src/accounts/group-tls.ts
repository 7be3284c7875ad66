/** The TLS options for both ends of a connection between agents. */
import type { TlsOptions } from 'node:tls';

/**
 * Each side accepts only the members' shared certificate. Having it proves membership, so host names are not checked:
 * members' addresses change.
 */
export function groupTls(certificate: string): Pick<TlsOptions, 'key' | 'cert' | 'ca' | 'minVersion'> & {
  readonly checkServerIdentity: () => undefined;
} {
  return {
    key: certificate,
    cert: certificate,
    ca: certificate,
    minVersion: 'TLSv1.3',
    checkServerIdentity: () => undefined,
  };
}
