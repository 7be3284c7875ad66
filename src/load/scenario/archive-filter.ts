/** Which entries of an HTTP Archive are requests that reached a server and can be replayed. Pure. */
import { ANSWER_TIMEOUT, isEventStream } from '../answer-reader.ts';
import { answered, contentTypes, sent, type Entry } from './archive-entries.ts';
import type { Reason } from './left-out.ts';

/** The first that applies is the reason. */
const RULES: readonly (readonly [Reason, (entry: Entry, all: readonly Entry[]) => boolean])[] = [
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
  ['longRunning', ({ time = 0 }) => time > ANSWER_TIMEOUT],
  ['noBody', lacksBody],
];

export function reasonToLeaveOut(entry: Entry, all: readonly Entry[]): Reason | undefined {
  return RULES.find(([, applies]) => applies(entry, all))?.[0];
}

export function isHttp({ request: { method, url } }: Entry): boolean {
  return /^https?:/i.test(url) && URL.canParse(url) && method !== 'CONNECT';
}

function isWebSocket({ request, response, _resourceType }: Entry): boolean {
  return /^wss?:/i.test(request.url) || response.status === 101 || _resourceType === 'websocket';
}

function isPreflight(entry: Entry): boolean {
  const asks = sent(entry, 'access-control-request-method') !== undefined;
  const allows = answered(entry, 'access-control-allow-origin').length > 0;
  return entry.request.method === 'OPTIONS' && (asks || allows || entry['_resourceType'] === 'preflight');
}

/** Chrome records its own redirects, as for HSTS, and Playwright and Safari record mocked responses. */
function isMadeUp(entry: Entry): boolean {
  const isMocked = entry['_wasFulfilled'] === true || entry['_fetchType'] === 'Inspector Override';
  return isMocked || answered(entry, 'non-authoritative-reason').length > 0;
}

/** A 304 has reached the server, although its body came from the cache. */
function isCached(entry: Entry): boolean {
  const { _fromCache, _fetchType = '', time, serverIPAddress, request, response } = entry;
  if (response.status === 304 || request.method !== 'GET') return false;
  // Chrome and Safari say so. Playwright only shows that nothing was transferred.
  if (_fromCache || _fetchType.endsWith('Cache') || response['_transferSize'] === 0) return true;
  // Firefox has no mark, but such an entry took no time and has no server.
  return entry.creator === 'Firefox' && time === 0 && !serverIPAddress;
}

function isViaServiceWorker({ response, _fetchType }: Entry): boolean {
  return response['_fetchedViaServiceWorker'] === true || _fetchType === 'Service Worker';
}

/** So close in time is the request by which a service worker passes on that of a page; ms. */
const PASSED_ON_WITHIN = 2_000;

/** A request that the worker passed on counts once: by the worker's own entry if the archive has it. */
function isLeftToServiceWorker(entry: Entry, all: readonly Entry[]): boolean {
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

/** Browsers leave out large and binary bodies, Safari that of a form which is redirected, and Playwright can put them into files. */
function lacksBody(entry: Entry): boolean {
  const { postData } = entry.request;
  const isRecorded = postData !== undefined && (Boolean(postData.text) || postData.params.length > 0);
  const length = sent(entry, 'content-length');
  const isForm = entry.request.method === 'POST' && /form/.test(sent(entry, 'content-type') ?? '');
  return !isRecorded && (length === undefined ? isForm && postData === undefined : Number(length) > 0);
}
