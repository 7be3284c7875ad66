/** Selects the entries of an HTTP Archive that reached a server and can be replayed. Pure. */
import { RESPONSE_TIMEOUT, isEventStream } from '../generator/response-reader.ts';
import { responseHeaders, contentTypes, requestHeader, type ArchiveEntry } from './archive-entries.ts';
import type { Reason } from './left-out.ts';

/** The first rule that applies gives the reason. */
const RULES: readonly (readonly [Reason, (entry: ArchiveEntry, all: readonly ArchiveEntry[]) => boolean])[] =
  [
    ['webSocket', isWebSocket],
    ['notHttp', (entry) => !isHttp(entry)],
    [
      'eventStream',
      (entry) => entry['_resourceType'] === 'eventsource' || contentTypes(entry).some(isEventStream),
    ],
    ['noResponse', ({ request, response }) => response.status < 200 || request.method === ''],
    ['preflight', isPreflight],
    ['serviceWorker', isLeftToServiceWorker],
    ['local', isMadeUp],
    ['cache', (entry) => !isViaServiceWorker(entry) && isCached(entry)],
    ['errorStatus', ({ response }) => response.status >= 400],
    ['longRunning', ({ time = 0 }) => time > RESPONSE_TIMEOUT],
    ['noBody', lacksBody],
  ];

export function reasonToLeaveOut(entry: ArchiveEntry, all: readonly ArchiveEntry[]): Reason | undefined {
  return RULES.find(([, applies]) => applies(entry, all))?.[0];
}

export function isHttp({ request: { method, url } }: ArchiveEntry): boolean {
  return /^https?:/i.test(url) && URL.canParse(url) && method !== 'CONNECT';
}

function isWebSocket({ request, response, _resourceType }: ArchiveEntry): boolean {
  return /^wss?:/i.test(request.url) || response.status === 101 || _resourceType === 'websocket';
}

function isPreflight(entry: ArchiveEntry): boolean {
  const asks = requestHeader(entry, 'access-control-request-method') !== undefined;
  const allows = responseHeaders(entry, 'access-control-allow-origin').length > 0;
  return entry.request.method === 'OPTIONS' && (asks || allows || entry['_resourceType'] === 'preflight');
}

/** Chrome records its own redirects, as for HSTS, and Playwright and Safari record mocked responses. */
function isMadeUp(entry: ArchiveEntry): boolean {
  const isMocked = entry['_wasFulfilled'] === true || entry['_fetchType'] === 'Inspector Override';
  return isMocked || responseHeaders(entry, 'non-authoritative-reason').length > 0;
}

/** A 304 has reached the server, although its body came from the cache. */
function isCached(entry: ArchiveEntry): boolean {
  const { _fromCache, _fetchType = '', time, serverIPAddress, request, response } = entry;
  if (response.status === 304 || request.method !== 'GET') return false;
  // Chrome and Safari say so. Playwright only shows that nothing was transferred.
  if (_fromCache || _fetchType.endsWith('Cache') || response['_transferSize'] === 0) return true;
  // Firefox has no flag for it, but such an entry took no time and has no server address.
  return entry.creator === 'Firefox' && time === 0 && !serverIPAddress;
}

function isViaServiceWorker({ response, _fetchType }: ArchiveEntry): boolean {
  return response['_fetchedViaServiceWorker'] === true || _fetchType === 'Service Worker';
}

/** A service worker forwards a page's request within this many ms. */
const PASSED_ON_WITHIN = 2_000;

/** A forwarded request counts once, as the worker's own entry if the archive has it. */
function isLeftToServiceWorker(entry: ArchiveEntry, all: readonly ArchiveEntry[]): boolean {
  if (!isViaServiceWorker(entry)) return false;
  const { request, response, at } = entry;
  if (request.method === 'GET' && response['_serviceWorkerResponseSource'] !== 'network') return true;
  return all.some(
    (other) =>
      other.request.url === request.url &&
      other.request.method === request.method &&
      !isViaServiceWorker(other) &&
      Math.abs(other.at - at) < PASSED_ON_WITHIN,
  );
}

/**
 * Browsers omit large and binary bodies, Safari omits that of a redirected form, and Playwright can store them in
 * files.
 */
function lacksBody(entry: ArchiveEntry): boolean {
  const { postData } = entry.request;
  const isRecorded = postData !== undefined && (Boolean(postData.text) || postData.params.length > 0);
  const length = requestHeader(entry, 'content-length');
  const isForm = entry.request.method === 'POST' && /form/.test(requestHeader(entry, 'content-type') ?? '');
  return !isRecorded && (length === undefined ? isForm && postData === undefined : Number(length) > 0);
}
