/** The certificate that the router on this machine has, beside the one that the file names. */
import { defined } from '../../app/defined.ts';
import { UserError } from '../../app/failure.ts';
import type { App } from '../../app/model.ts';
import { expiryWarning } from '../../routing/router/certificate.ts';
import type { HaproxyRouter } from '../../routing/router/runtime/haproxy-router.ts';
import { renewCertificate } from '../../routing/router/renew-certificate.ts';
import type { RouterFiles } from '../../routing/router/router-files.ts';
import type { RouterObservation } from '../observation.ts';
import { machineCertificate } from './machine-certificate.ts';
import type { StateFolder } from './state-folder.ts';

export interface CertificateParts {
  readonly state: StateFolder;
  readonly files: RouterFiles;
  readonly haproxy: HaproxyRouter;
}

export class RouterCertificate {
  readonly #parts: CertificateParts;
  /** The one that HAProxy was told last; another controller may have told it before. */
  #told: string | undefined;

  constructor(parts: CertificateParts) {
    this.#parts = parts;
  }

  /** What the user is to know of it, and whether there is a new one. One that can't be used is never taken. */
  async observe(app: App, now: number): Promise<Pick<RouterObservation, 'problem' | 'hasNewCertificate'>> {
    try {
      const certificate = await machineCertificate(this.#parts.state, app);
      if (certificate === undefined) return {};
      if (certificate.pem !== this.#told) return { hasNewCertificate: true };
      return defined({ problem: expiryWarning(certificate, now) });
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      return { problem: `${error.message}. The router keeps the certificate that it has.` };
    }
  }

  /** For a HAProxy that is to start with it. @throws UserError when it can't be used */
  async write(app: App): Promise<void> {
    const certificate = await machineCertificate(this.#parts.state, app);
    if (certificate !== undefined) await this.#parts.files.writeCertificate(certificate.pem);
    this.#told = certificate?.pem;
  }

  /** Tells the running HAProxy; no connection is lost. @throws UserError when it has become unusable meanwhile */
  async renew(app: App): Promise<void> {
    const certificate = await machineCertificate(this.#parts.state, app);
    if (certificate === undefined) return;
    await renewCertificate(this.#parts, certificate.pem);
    this.#told = certificate.pem;
  }
}
