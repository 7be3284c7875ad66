/**
 * The certificates that a machine orders by ACME. Each is stored in `.holdfast/acme/HOST.json`, so that it outlives the
 * controller. Orders run in the background, one at a time.
 */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { defined, messageOf, OperationError } from '@holdfast/base';
import { readIfThere, writeJson } from '@holdfast/base/files';
import { printable } from '@holdfast/base/text';
import type { RouterObservation } from '@holdfast/engine/platform';
import { makeGroupCertificate } from '@holdfast/mariadb/accounts';
import { readCertificate, type Certificate } from '@holdfast/router/certificates';
import { isOrderDue, needsCertificate, orderProblem, type AcmeHost, type Issuance } from './acme/renewal.ts';
import { makeAccountKey } from './acme/account-key.ts';
import { orderCertificate, RateLimited } from './acme/order-certificate.ts';
import { suggestedRenewal } from './acme/renewal-information.ts';
import type { Acme } from '@holdfast/router/options';
import { generatedValue } from '../state/secret-store.ts';
import type { StateFolder } from '../state/state-folder.ts';

const ORDER_TIMEOUT_MS = 120_000;
/** Let's Encrypt asks its clients to look for an earlier renewal this often. */
const ASK_INTERVAL_MS = 6 * 3_600_000;
/** The longest message of a certificate authority that is shown, in characters. */
const LONGEST_REASON = 500;

const storedCertificate = z.object({ directory: z.string(), chain: z.string(), key: z.string() });

type Issued = Certificate & Issuance;

export interface AcmeObservation extends Pick<
  RouterObservation,
  'certificateToOrder' | 'awaitedCertificate'
> {
  readonly problems: readonly string[];
}

/** Returns the account's private key. It is generated once, and is backed up with the other generated values. */
export function acmeAccountKey(state: StateFolder): Promise<string> {
  return generatedValue(state, 'router/acme_account', makeAccountKey);
}

export class AcmeCertificates {
  readonly #state: StateFolder;
  readonly #issued = new Map<string, Issued | undefined>();
  #failures = new Map<string, AcmeHost['failure']>();
  readonly #closed = new AbortController();
  #order: Promise<void> | undefined;
  #placeholder: string | undefined;
  readonly #asking = setInterval(() => void this.#askWhenToRenew(), ASK_INTERVAL_MS).unref();

  constructor(state: StateFolder) {
    this.#state = state;
  }

  /** Returns a host's chain and key. A self-signed certificate stands in at first, because HAProxy needs one to start. */
  async pem(host: string): Promise<string> {
    const issued = await this.#load(host);
    if (issued !== undefined) return issued.pem;
    return (this.#placeholder ??= makeGroupCertificate());
  }

  async observe({ directory, hosts }: Acme, now: number): Promise<AcmeObservation> {
    for (const host of hosts) await this.#load(host);
    // Nothing is awaited from here on, so an order that ends meanwhile is not planned a second time.
    const states = hosts.map((host) => ({
      host,
      issued: this.#issued.get(host),
      failure: this.#failures.get(host),
    }));
    const due = states.filter((state) => isOrderDue(state, directory, now));
    const awaited = due.find(({ issued, failure }) => issued === undefined && failure === undefined);
    const failed = states.filter((state) => needsCertificate(state, directory, now));
    return {
      problems: failed.flatMap((state) => orderProblem(state, now) ?? []),
      ...defined({
        certificateToOrder: this.#order === undefined ? due[0]?.host : undefined,
        awaitedCertificate: awaited?.host,
      }),
    };
  }

  /** Starts an order, unless one is running. `observe` reports how it ends. */
  order(acme: Acme, host: string): void {
    const failures = this.#failures;
    this.#order ??= this.#obtain(acme, host)
      .catch((error: unknown) => {
        const count = (failures.get(host)?.count ?? 0) + 1;
        const reason = printable(messageOf(error).slice(0, LONGEST_REASON));
        const wait =
          error instanceof Error && error.cause instanceof RateLimited ? error.cause.wait : undefined;
        failures.set(host, { count, at: Date.now(), reason, wait });
      })
      .finally(() => {
        this.#order = undefined;
      });
  }

  /** Ends the backoff of failed orders. If the running one fails it is repeated too, since it began before the fix. */
  retry(): void {
    this.#failures = new Map();
  }

  async close(): Promise<void> {
    clearInterval(this.#asking);
    this.#closed.abort();
    await this.#order;
  }

  /** Without a response, a certificate is renewed at its usual time. */
  async #askWhenToRenew(): Promise<void> {
    for (const [host, issued] of this.#issued) {
      const limit = AbortSignal.any([this.#closed.signal, AbortSignal.timeout(ORDER_TIMEOUT_MS)]);
      const renewAt =
        issued && (await suggestedRenewal(issued.directory, issued.pem, limit).catch(() => undefined));
      if (issued !== undefined && this.#issued.get(host) === issued)
        this.#issued.set(host, { ...issued, renewAt });
    }
  }

  async #obtain(acme: Acme, host: string): Promise<void> {
    const { directory } = acme;
    const limit = AbortSignal.timeout(ORDER_TIMEOUT_MS);
    const order = { ...acme, host, accountKey: await acmeAccountKey(this.#state) };
    // A folder that cannot be created must not use up the authority's quota of certificates.
    await mkdir(this.#folder, { recursive: true, mode: 0o700 });
    const { chain, key } = await orderCertificate(order, AbortSignal.any([this.#closed.signal, limit])).catch(
      (cause: unknown) => {
        const reason = limit.aborted
          ? `no certificate within ${ORDER_TIMEOUT_MS / 1000} s`
          : messageOf(cause);
        throw new OperationError(`${new URL(directory).host}: ${reason}`, { cause });
      },
    );
    const issued = { ...readCertificate(chain, key, 'the issued certificate'), directory };
    await writeJson(this.#file(host), { directory, chain, key });
    this.#issued.set(host, issued);
    // Without a backoff, a wrong clock would cause one order after another.
    if (needsCertificate({ host, issued }, directory, Date.now()))
      throw new OperationError("the new certificate is already due for renewal; check this machine's clock");
    this.#failures.delete(host);
  }

  async #load(host: string): Promise<Issued | undefined> {
    if (!this.#issued.has(host)) {
      const stored = parseStored(await readIfThere(this.#file(host)));
      if (!this.#issued.has(host)) this.#issued.set(host, stored);
    }
    return this.#issued.get(host);
  }

  get #folder(): string {
    return join(this.#state.root, 'acme');
  }

  #file(host: string): string {
    return join(this.#folder, `${host}.json`);
  }
}

/** A corrupt file counts as missing, because a new order replaces it. */
function parseStored(text: string | undefined): Issued | undefined {
  try {
    const { directory, chain, key } = storedCertificate.parse(JSON.parse(text ?? ''));
    return { ...readCertificate(chain, key, 'the stored certificate'), directory };
  } catch {
    return undefined;
  }
}
