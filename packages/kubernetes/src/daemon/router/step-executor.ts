/** Executes the steps of `planRouter`. The steps that also exist on a machine are delegated to `RouterChanges`. */
import type { Log } from '@holdfast/base';
import { CommandRefused } from '@holdfast/base/haproxy';
import type { Certificate } from '@holdfast/router/certificates';
import type { RouterChanges } from '@holdfast/router/plan';
import type { HaproxyRouter, SharedStickTables } from '@holdfast/router/runtime';
import { serverKey, type RouterStep } from './router-steps.ts';
import type { RouterView } from './router-view.ts';

export interface RouterStepDependencies {
  readonly changes: RouterChanges;
  readonly haproxy: HaproxyRouter;
  readonly pins: SharedStickTables;
  readonly log: Log;
  /** Called when a server's removal has finished or failed. */
  readonly onRemoved: () => void;
  readonly onError: (error: unknown, signal: AbortSignal) => void;
}

export class RouterStepExecutor {
  readonly #deps: RouterStepDependencies;
  readonly #leaving = new Set<string>();
  /** The certificate that HAProxy last rejected at each position, which is not offered again. */
  readonly #badCertificates = new Map<number, string>();

  constructor(deps: RouterStepDependencies) {
    this.#deps = deps;
  }

  /** The keys of the servers that are being removed. */
  get leaving(): ReadonlySet<string> {
    return this.#leaving;
  }

  /** Ignores `reload`, which the driver handles itself. */
  async apply(step: RouterStep, signal: AbortSignal): Promise<void> {
    const { changes, haproxy, pins } = this.#deps;
    switch (step.kind) {
      case 'reload':
        return;
      case 'add':
      case 'drain':
      case 'undrain':
      case 'publish':
      case 'versions':
        return changes.apply(step, signal);
      case 'cut':
        return haproxy.cutRequests(step.service, step.name, signal);
      case 'free':
        return pins.free(step.service, step.ids, signal);
      case 'announce':
        return pins.announce(step.ids, signal);
      case 'hold':
        return pins.hold(step.service, step.ids, signal);
      case 'remove':
        return this.#remove(step.service, step.name, signal);
    }
  }

  async renewCertificates({ certificates = [] }: RouterView, signal: AbortSignal): Promise<void> {
    for (const [index, certificate] of certificates.entries())
      if (certificate !== undefined) await this.#renew(index, certificate, signal);
  }

  async #renew(index: number, { pem, expires }: Certificate, signal: AbortSignal): Promise<void> {
    if ([this.#deps.changes.certificates[index], this.#badCertificates.get(index)].includes(pem)) return;
    this.#badCertificates.delete(index);
    await this.#deps.changes.renewCertificate({ index, pem }, signal).catch((error: unknown) => {
      if (!(error instanceof CommandRefused)) throw error;
      this.#badCertificates.set(index, pem);
      this.#deps.log(`keeping the current certificate: ${error.reply}`, 'warn');
      throw error;
    });
    this.#deps.log(`loaded a new certificate, valid until ${new Date(expires).toISOString()}`);
  }

  /** Runs in the background, so that other steps do not wait for this server's requests. */
  #remove(service: string, name: string, signal: AbortSignal): void {
    const { changes, onError, onRemoved } = this.#deps;
    const key = serverKey(service, name);
    this.#leaving.add(key);
    changes
      .apply({ kind: 'remove', service, name }, signal)
      .catch((error: unknown) => onError(error, signal))
      .finally(() => {
        this.#leaving.delete(key);
        onRemoved();
      });
  }
}
