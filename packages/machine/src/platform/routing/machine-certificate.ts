/**
 * The router's TLS certificates on a machine: those in the user's secrets, which are read from their files whenever they
 * are needed, followed by those from ACME.
 */
import { defined, onlyUserError, UserError } from '@holdfast/base';
import type { RouterObservation } from '@holdfast/engine/platform';
import {
  CERTIFICATE_KEY,
  expiryWarning,
  PRIVATE_KEY,
  readCertificate,
  type Certificate,
} from '@holdfast/router/certificates';
import { thumbprintOf } from './acme/account-key.ts';
import { tlsSecrets, type App } from '@holdfast/spec';
import { userSecret } from '../state/secret-store.ts';
import type { StateFolder } from '../state/state-folder.ts';
import { acmeAccountKey, AcmeCertificates } from './acme-certificates.ts';

export type CertificateObservation = Pick<
  RouterObservation,
  'problem' | 'hasNewCertificate' | 'certificateToOrder' | 'awaitedCertificate'
>;

/**
 * Validates the user's certificates, and returns the thumbprint of the ACME account if there is one.
 * @throws UserError when the files of a secret are missing or do not match
 */
export async function resolveCertificates(
  state: StateFolder,
  { router: { tls } }: App,
): Promise<{ readonly acmeThumbprint?: string }> {
  for (const secret of tlsSecrets(tls)) await secretCertificate(state, secret);
  return tls?.acme === undefined ? {} : { acmeThumbprint: thumbprintOf(await acmeAccountKey(state)) };
}

export class MachineCertificates {
  readonly acme: AcmeCertificates;
  readonly #state: StateFolder;

  constructor(state: StateFolder) {
    this.#state = state;
    this.acme = new AcmeCertificates(state);
  }

  /**
   * Returns the chain and key of every certificate, in the order of HAProxy's configuration.
   * @throws UserError when a secret is unusable
   */
  async all(app: App): Promise<string[]> {
    return (await this.#read(app)).map((found) => {
      if (found instanceof UserError) throw found;
      return found.pem;
    });
  }

  /** Like `all`, but an unusable secret is undefined, so that it does not hold up the renewal of the others. */
  async usable(app: App): Promise<(string | undefined)[]> {
    return (await this.#read(app)).map((found) => (found instanceof UserError ? undefined : found.pem));
  }

  /** Compares the certificates with those that HAProxy has. An unusable certificate is never reported as new. */
  async observe(
    app: App,
    { active, now }: { readonly active: readonly (string | undefined)[]; readonly now: number },
  ): Promise<CertificateObservation> {
    const { tls } = app.router;
    if (tls === undefined) return {};
    // The orders are observed first. If none is awaited, its certificate is among those that are read next.
    const { problems: failures = [], ...orders } = tls.acme ? await this.acme.observe(tls.acme, now) : {};
    const all = await this.#read(app);
    const secrets = tlsSecrets(tls);
    const warnings = all.flatMap((found, index) => {
      if (found instanceof UserError)
        return `${found.message}. The router keeps the certificate that it has.`;
      const name = secrets.length > 1 ? secrets[index] : undefined;
      return ('expires' in found ? expiryWarning(found, now, name) : undefined) ?? [];
    });
    const problems = [...warnings, ...failures];
    const isNew = all.some((found, index) => !(found instanceof UserError) && found.pem !== active[index]);
    return {
      ...orders,
      ...(isNew ? { hasNewCertificate: true } : {}),
      ...defined({ problem: problems.length === 0 ? undefined : problems.join('; ') }),
    };
  }

  async #read({ router: { tls } }: App): Promise<(Certificate | Pick<Certificate, 'pem'> | UserError)[]> {
    const ofSecrets = tlsSecrets(tls).map((secret) =>
      secretCertificate(this.#state, secret).catch(onlyUserError),
    );
    const ordered = (tls?.acme?.hosts ?? []).map(async (host) => ({ pem: await this.acme.pem(host) }));
    return Promise.all([...ofSecrets, ...ordered]);
  }
}

async function secretCertificate(state: StateFolder, secret: string): Promise<Certificate> {
  const texts = [CERTIFICATE_KEY, PRIVATE_KEY].map((key) => userSecret(state, secret, key));
  const [chain = '', key = ''] = await Promise.all(texts);
  return readCertificate(chain, key, `the secret "${secret}"`);
}
