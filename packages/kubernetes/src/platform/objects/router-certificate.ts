/** Reads the certificate from a Secret of type kubernetes.io/tls. Pure. */
import { UserError } from '@holdfast/base';
import type { KubeObject } from '@holdfast/kube';
import {
  CERTIFICATE_KEY,
  expiryWarning,
  PRIVATE_KEY,
  readCertificate,
  type Certificate,
} from '@holdfast/router/certificates';
import { tlsSecrets, type App } from '@holdfast/spec';

export interface TlsSecret extends KubeObject {
  readonly data?: Readonly<Record<string, string>>;
}

/** @throws UserError when there is no usable certificate; the message contains nothing of the private key */
export function certificateOf({ metadata, data }: TlsSecret): Certificate {
  const [chain = '', key = ''] = [CERTIFICATE_KEY, PRIVATE_KEY].map((name) =>
    Buffer.from(data?.[name] ?? '', 'base64').toString(),
  );
  return readCertificate(chain, key, `the Secret "${metadata.name}"`);
}

/**
 * Describes what is wrong with the certificates. A problem blocks nothing, because routers keep the certificates that
 * they have.
 * @param now in ms since the epoch
 */
export function certificateProblems(
  { router: { tls } }: App,
  secret: (name: string) => TlsSecret | undefined,
  now: number,
): string[] {
  const names = tlsSecrets(tls);
  return names.flatMap((name) => {
    const found = secret(name);
    if (found === undefined)
      return `router.tls: the Secret "${name}" does not exist; it needs ${CERTIFICATE_KEY} and ${PRIVATE_KEY}`;
    try {
      return expiryWarning(certificateOf(found), now, names.length > 1 ? name : undefined) ?? [];
    } catch (error) {
      if (error instanceof UserError) return `router.tls: ${error.message}`;
      throw error;
    }
  });
}
