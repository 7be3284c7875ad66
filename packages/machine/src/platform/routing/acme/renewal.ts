/** Decides when a host's certificate is ordered, and what the status says about it. Times are in ms. Pure. */
import { restartDelay, type Backoff } from '@holdfast/base';
import { timeText } from '@holdfast/base/text';
import type { Certificate } from '@holdfast/router/certificates';

export interface AcmeHost {
  readonly host: string;
  readonly issued?: (Pick<Certificate, 'begins' | 'expires'> & Issuance) | undefined;
  /** The last of `count` orders that have failed in a row, and how long the authority has asked to wait. */
  readonly failure?:
    | {
        readonly count: number;
        readonly at: number;
        readonly reason: string;
        readonly wait?: number | undefined;
      }
    | undefined;
}

export interface Issuance {
  /** The directory that a certificate came from. */
  readonly directory: string;
  /** When that authority suggests to renew it. */
  readonly renewAt?: number | undefined;
}

/** Let's Encrypt allows five failed validations of a host in an hour. */
const ORDER_BACKOFF: Backoff = { first: 120_000, most: 7_200_000 };
/** Its longest rate limit lasts a week. */
const LONGEST_WAIT = 7 * 86_400_000;

/** Returns whether the host needs a certificate. One is renewed after two thirds of its lifetime, or earlier on request. */
export function needsCertificate({ issued }: AcmeHost, directory: string, now: number): boolean {
  if (issued?.directory !== directory) return true;
  const { begins, expires, renewAt = Infinity } = issued;
  return now >= Math.min(renewAt, expires - (expires - begins) / 3);
}

/** Returns whether an order is due. A clock that was set back ends the backoff. */
export function isOrderDue(state: AcmeHost, directory: string, now: number): boolean {
  const { failure } = state;
  const mayRetry = failure === undefined || now < failure.at || now >= retryTime(failure);
  return mayRetry && needsCertificate(state, directory, now);
}

/** Describes a failed order, or returns undefined if the last one did not fail. */
export function orderProblem({ host, issued, failure }: AcmeHost, now: number): string | undefined {
  if (failure === undefined) return undefined;
  const state =
    issued === undefined
      ? `${host} has no certificate, so browsers refuse it`
      : `the certificate of ${host} ${issued.expires > now ? 'expires' : 'expired'} at ${toSecond(issued.expires)}`;
  const next = `The next attempt is at ${toSecond(retryTime(failure))}, or at the next holdfast up`;
  return `${state}. The ACME order failed: ${failure.reason}. ${next}`;
}

function retryTime({ at, count, wait = 0 }: NonNullable<AcmeHost['failure']>): number {
  return at + Math.max(restartDelay(count, ORDER_BACKOFF), Math.min(wait, LONGEST_WAIT));
}

function toSecond(time: number): string {
  return timeText(time - (time % 1000));
}
