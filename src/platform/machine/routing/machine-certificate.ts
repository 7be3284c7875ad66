/**
 * The router's TLS certificate on a machine. It is read from the files of a secret that the user provides and renews.
 */
import { defined } from '../../../base/defined.ts';
import { UserError } from '../../../base/errors.ts';
import type { App } from '../../../app/model.ts';
import {
  CERTIFICATE_KEY,
  expiryWarning,
  PRIVATE_KEY,
  readCertificate,
  type Certificate,
} from '../../../routing/router/certificate.ts';
import type { RouterObservation } from '../../observation.ts';
import { userSecret } from '../state/secret-store.ts';
import type { StateFolder } from '../state/state-folder.ts';

/**
 * Reads the current files, or returns undefined if HTTPS is off.
 * @throws UserError when they are missing or do not match
 */
export async function machineCertificate(
  state: StateFolder,
  { router: { tls } }: App,
): Promise<Certificate | undefined> {
  if (tls === undefined) return undefined;
  const texts = [CERTIFICATE_KEY, PRIVATE_KEY].map((key) => userSecret(state, tls.secret, key));
  const [chain = '', key = ''] = await Promise.all(texts);
  return readCertificate(chain, key, `the secret "${tls.secret}"`);
}

/** Compares the files with the certificate that HAProxy has. An unusable certificate is never reported as new. */
export async function observeCertificate(
  state: StateFolder,
  app: App,
  { inForce, now }: { readonly inForce: string | undefined; readonly now: number },
): Promise<Pick<RouterObservation, 'problem' | 'hasNewCertificate'>> {
  try {
    const certificate = await machineCertificate(state, app);
    if (certificate === undefined) return {};
    if (certificate.pem !== inForce) return { hasNewCertificate: true };
    return defined({ problem: expiryWarning(certificate, now) });
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    return { problem: `${error.message}. The router keeps the certificate that it has.` };
  }
}
