/**
 * Orders one host's certificate from an ACME certificate authority. The router responds to every HTTP-01 challenge of
 * the account by itself, so nothing has to be published for an order.
 */
import type { Client, Order } from 'acme-client';
import { OperationError, sleepOrThrow, valueAt } from '@holdfast/base';
import type { Acme } from '@holdfast/router/options';

export interface CertificateOrder extends Pick<Acme, 'directory' | 'email'> {
  readonly host: string;
  readonly accountKey: string;
}

/** The PEM texts of a certificate chain and of its private key. */
export interface IssuedCertificate {
  readonly chain: string;
  readonly key: string;
}

/** The authority has said when to come back. */
export class RateLimited extends OperationError {
  /** In ms. */
  readonly wait: number;

  constructor(detail: string, retryAfter: string) {
    super(detail);
    this.wait = /^\d+$/.test(retryAfter)
      ? Number(retryAfter) * 1_000
      : Date.parse(retryAfter) - Date.now() || 0;
  }
}

const REQUEST_TIMEOUT_MS = 30_000;
const POLL_MS = 1_000;

/**
 * Only one order may run at a time, because the library has one HTTP client for the whole process.
 * @throws with the certificate authority's explanation
 */
export async function orderCertificate(
  { directory, email, host, accountKey }: CertificateOrder,
  signal: AbortSignal,
): Promise<IssuedCertificate> {
  const { default: acme } = await import('acme-client');
  // The library's interceptors retry for minutes and cannot be aborted. The caller has its own backoff.
  acme.axios.interceptors.request.clear();
  acme.axios.interceptors.response.clear();
  acme.axios.interceptors.response.use((response) => {
    const retryAfter: unknown = response.headers['retry-after'];
    if (response.status < 429 || typeof retryAfter !== 'string') return response;
    throw new RateLimited(detailOf(response.data), retryAfter);
  });
  Object.assign(acme.axios.defaults, { signal, timeout: REQUEST_TIMEOUT_MS });
  const client = new acme.Client({ directoryUrl: directory, accountKey });
  const contact = email === undefined ? {} : { contact: [`mailto:${email}`] };
  await client.createAccount({ termsOfServiceAgreed: true, ...contact });
  const order = await client.createOrder({ identifiers: [{ type: 'dns', value: host }] });
  await validate(client, order, signal);
  const [key, request] = await acme.crypto.createCsr(
    { altNames: [host] },
    await acme.crypto.createPrivateEcdsaKey(),
  );
  const issued = await untilNot('processing', client, await client.finalizeOrder(order, request), signal);
  if (issued.status !== 'valid') throw new OperationError(detailOf(issued.error));
  return { chain: await client.getCertificate(issued), key: key.toString() };
}

/** An authorization that is still valid from an earlier order needs no challenge. */
async function validate(client: Client, order: Order, signal: AbortSignal): Promise<void> {
  for (const { status, challenges } of await client.getAuthorizations(order)) {
    if (status !== 'pending') continue;
    const challenge = challenges.find(({ type }) => type === 'http-01');
    if (challenge === undefined) throw new OperationError('the authority offers no HTTP-01 challenge');
    await client.completeChallenge(challenge);
  }
  if ((await untilNot('pending', client, order, signal)).status === 'ready') return;
  const challenges = (await client.getAuthorizations(order)).flatMap((one) => one.challenges);
  const detail = detailOf(challenges.find(({ error }) => error !== undefined)?.error);
  throw new OperationError(`${detail} (port 80 of this host name must lead to router.port)`);
}

async function untilNot(
  status: Order['status'],
  client: Client,
  order: Order,
  signal: AbortSignal,
): Promise<Order> {
  let current = order;
  while (current.status === status) {
    await sleepOrThrow(POLL_MS, signal);
    current = await client.getOrder(order);
  }
  return current;
}

/** Returns the text of a problem document (RFC 7807). */
function detailOf(problem: unknown): string {
  const detail = valueAt(problem, 'detail');
  return typeof detail === 'string' ? detail : 'the authority rejected the order without a reason';
}
