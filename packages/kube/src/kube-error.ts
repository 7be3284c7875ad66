/**
 * The two kinds of API failure that callers distinguish. With KubeApiError the server rejected the request. With
 * KubeUnreachable there was no usable response, so the outcome is unknown.
 */
import { isMap, OperationError, parseJson } from '@holdfast/base';
import type { ResourceType } from './kube-object.ts';

/** The fields of a `Status` object (meta/v1) that are used. */
export interface KubeStatus {
  readonly message?: string;
  /** A machine-readable reason, such as NotFound, AlreadyExists, Conflict, Expired, Forbidden or Invalid. */
  readonly reason?: string;
  readonly code?: number;
  readonly details?: {
    readonly name?: string;
    readonly kind?: string;
    readonly group?: string;
    readonly causes?: readonly {
      readonly field?: string;
      readonly message?: string;
      readonly reason?: string;
    }[];
  };
}

/** The API server rejected the request. */
export class KubeApiError extends OperationError {
  /** The HTTP status. */
  readonly code: number;
  readonly reason: string;
  readonly details: KubeStatus['details'];

  /** `attempt` completes "Cannot ...". */
  constructor(attempt: string, code: number, status: KubeStatus) {
    const reason = status.reason ?? 'Unknown';
    super(`Cannot ${attempt}: ${status.message ?? 'no reason given'} (${String(code)} ${reason})`);
    this.code = code;
    this.reason = reason;
    this.details = status.details;
  }
}

/** There was no usable response, so a write may or may not have happened. `cause` has the underlying error. */
export class KubeUnreachable extends OperationError {}

function hasCode(error: unknown, code: number): error is KubeApiError {
  return error instanceof KubeApiError && error.code === code;
}

/** The object, its namespace or its type does not exist. */
export function isNotFound(error: unknown): error is KubeApiError {
  return hasCode(error, 404);
}

/** A precondition (resourceVersion or UID) failed. The caller should read and plan again. */
export function isConflict(error: unknown): error is KubeApiError {
  return hasCode(error, 409) && error.reason === 'Conflict';
}

/** An object with this name already exists. */
export function alreadyExists(error: unknown): error is KubeApiError {
  return hasCode(error, 409) && error.reason === 'AlreadyExists';
}

/** The server is overloaded and has not processed the request. */
export function isThrottled(error: unknown): error is KubeApiError {
  return hasCode(error, 429);
}

/** A permission is missing. The message has the API server's explanation. */
export function isForbidden(error: unknown): error is KubeApiError {
  return hasCode(error, 403);
}

/** The namespace is terminating, so nothing can be created in it. */
export function isNamespaceTerminating(error: unknown): boolean {
  const causes = isForbidden(error) ? error.details?.causes : undefined;
  return causes?.some(({ reason }) => reason === 'NamespaceTerminating') ?? false;
}

/** The longest server message that is quoted, in characters. */
const LONGEST_MESSAGE = 2_000;

/**
 * Returns the error for a non-2xx response. For an invalid Secret it only names the invalid fields, because the API
 * server's message can quote a value.
 */
export function apiError(attempt: string, code: number, body: Buffer, type?: ResourceType): KubeApiError {
  const status = readStatus(body, code);
  const mayQuote = type?.kind === 'Secret' && (code === 400 || code === 422 || code >= 500);
  const message = mayQuote ? withoutValues(status) : status.message?.slice(0, LONGEST_MESSAGE);
  return new KubeApiError(attempt, code, { ...status, ...(message === undefined ? {} : { message }) });
}

function withoutValues({ details }: KubeStatus): string {
  const fields = (details?.causes ?? []).flatMap(({ field }) => field ?? []);
  const where = fields.length === 0 ? '' : `invalid fields: ${fields.join(', ')}; `;
  return `${where}the reason is left out, because it can quote a value`;
}

function readStatus(body: Buffer, code: number): KubeStatus {
  const text = body.toString();
  const parsed = parseObject(text);
  if (parsed?.['kind'] === 'Status') return parsed;
  if (code === 404) {
    return { message: 'the cluster does not know this type of resource, or the path', reason: 'NoSuchPath' };
  }
  return { message: text.trim() };
}

/** Parses a JSON object, or returns undefined for anything else. */
export function parseObject(text: string): Readonly<Record<string, unknown>> | undefined {
  const value = parseJson(text);
  return isMap(value) ? value : undefined;
}

/** For `.catch`, where a user with permissions in one namespace can do without the response. */
export function unlessForbidden(error: unknown): undefined {
  if (isForbidden(error)) return undefined;
  throw error;
}
