/** Finds the scripts and styles that a browser would load for a page, as requests of a virtual user. Pure. */
import { Parser } from 'htmlparser2';
import { requestName } from '../scenario/request-name.ts';
import type { Step, UserRequest } from '../scenario/scenario.ts';
import { headerOf } from './response-reader.ts';

export interface AssetStep extends Step {
  /** The path with its query, which a browser's cache goes by. */
  readonly target: string;
}

/** The values are those of a browser's Sec-Fetch-Dest. */
type Destination = 'script' | 'style';

const ACCEPT = { script: '*/*', style: 'text/css,*/*;q=0.1' } as const;
const RUNNABLE_TYPE = /^(?:|module|(?:text|application)\/(?:java|ecma)script)$/i;
/** A browser loads nothing from inside these. */
const INERT = new Set(['noscript', 'template']);

/**
 * Those of other hosts are left out, because they are not the application's.
 * @param page the request that has returned `html`
 * @param sent its serialised form, which has the values of its placeholders
 */
export function pageAssets(html: string, page: UserRequest, sent: string): AssetStep[] {
  const host = headerOf(sent, 'x-forwarded-host') ?? headerOf(sent, 'host') ?? '';
  const pageUrl = URL.parse(`http://${host}${sent.split(' ', 2)[1] ?? ''}`);
  if (pageUrl === null) return [];
  const { base = '', references } = referencesIn(html);
  const baseUrl = URL.parse(base, pageUrl.href) ?? pageUrl;
  return references.flatMap(({ href, destination }) => {
    const url = URL.parse(href, baseUrl.href);
    return url?.host === pageUrl.host ? [assetStep(`${url.pathname}${url.search}`, destination, page)] : [];
  });
}

function assetStep(target: string, destination: Destination, page: UserRequest): AssetStep {
  const request = { method: 'GET', path: [target] };
  // The page's own headers may be what selects its route or its instance.
  const headers: Step['headers'] = [
    ...page.headers,
    ['accept', [ACCEPT[destination]]],
    ['sec-fetch-dest', [destination]],
  ];
  return { ...request, name: requestName(request), target, headers, weight: 1, keep: {} };
}

interface Reference {
  readonly href: string;
  readonly destination: Destination;
}

function referencesIn(html: string): { base: string | undefined; references: Reference[] } {
  const references: Reference[] = [];
  let base: string | undefined;
  let inertDepth = 0;
  const onopentag = (tag: string, attributes: Record<string, string>): void => {
    if (INERT.has(tag)) inertDepth += 1;
    if (inertDepth > 0) return;
    if (tag === 'base') base ??= attributes['href'];
    const destination = destinationOf(tag, attributes);
    const href = attributes[tag === 'script' ? 'src' : 'href'] ?? '';
    if (destination !== undefined && href !== '') references.push({ href, destination });
  };
  const onclosetag = (tag: string): void => {
    if (INERT.has(tag)) inertDepth -= 1;
  };
  new Parser({ onopentag, onclosetag }).end(html);
  return { base, references };
}

function destinationOf(
  tag: string,
  { type = '', rel = '', nomodule }: Record<string, string>,
): Destination | undefined {
  if (tag === 'script') return RUNNABLE_TYPE.test(type) && nomodule === undefined ? 'script' : undefined;
  const relations = tag === 'link' ? rel.toLowerCase().split(/\s+/) : [];
  if (relations.includes('stylesheet')) return 'style';
  return relations.includes('modulepreload') ? 'script' : undefined;
}
