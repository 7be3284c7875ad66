/** One virtual user: their cookies and kept values, and the serialisation of their requests. It does no I/O. */
import { isRouterCookie } from '@holdfast/router/config';
import {
  cookieAt,
  filled,
  inBody,
  inHeader,
  inPath,
  type Lookup,
  type Placeholder,
  type Template,
} from '../scenario/template.ts';
import { placeholdersOf, type Headers, type Scenario, type UserRequest } from '../scenario/scenario.ts';
import type { HttpResponse } from './response-reader.ts';
import type { HttpMessage } from './connections.ts';
import { parseCookie } from './cookie.ts';
import { cookieText, keptValue, sourceName } from './kept-value.ts';

/** The random inputs of one request. */
export interface Chance {
  /** Returns a number from 0 up to, but excluding, 1. */
  readonly random: () => number;
  /** A value that is unique across the whole run. */
  readonly unique: string;
  /** The number of another user. */
  readonly other: number;
}

/** Whether a placeholder can be filled does not depend on chance. */
const ANY_CHANCE: Chance = { random: () => 0, unique: '', other: 1 };

/**
 * How long a user keeps a script or style, in ms. With a browser's real cache, a drill would request each only before its fault. Without
 * any, a page with many would multiply the load.
 */
const ASSET_CACHE_TIME = 5_000;

export class VirtualUser {
  /** The user's number, starting at 1. */
  readonly number: number;
  readonly #scenario: Scenario;
  readonly #protocol: string;
  readonly #kept = new Map<string, string>();
  readonly #cookies = new Map<string, string>();
  /** When each script or style was last requested, by its path and query. */
  readonly #assets = new Map<string, number>();

  /** @param protocol the protocol of the application's URL */
  constructor(number: number, scenario: Scenario, protocol = 'http:') {
    this.#protocol = protocol;
    this.number = number;
    this.#scenario = scenario;
  }

  /** Returns a placeholder in the request whose value no response has supplied yet. */
  lacks(request: UserRequest): Placeholder | undefined {
    const lookup = this.#lookup(ANY_CHANCE);
    return placeholdersOf(request).find((placeholder) => lookup(placeholder) === undefined);
  }

  /**
   * Serialises the request, for `host` unless it sets its own Host header.
   * @throws when the user `lacks` a value for it
   */
  message(request: UserRequest, host: string, chance: Chance): HttpMessage {
    const { method, keep } = request;
    const lookup = this.#lookup(chance);
    const headers = this.#headers(request.headers, host, lookup);
    if (request.needsReferer === true && !headers.has('referer'))
      headers.set('referer', `${this.#protocol}//${headers.get('host') ?? host}/`);
    const body =
      request.body && known(filled(request.body, lookup, inBody(headers.get('content-type') ?? '')));
    if (body !== undefined) headers.set('content-length', String(Buffer.byteLength(body)));
    const lines = [...headers].map(([name, value]) => `${name}: ${value}\r\n`).join('');
    const path = known(filled(request.path, lookup, inPath));
    return {
      bytes: `${method} ${path} HTTP/1.1\r\n${lines}\r\n${body ?? ''}`,
      isHead: method === 'HEAD',
      isGet: method === 'GET',
      wantsBody: Object.keys(keep).length > 0,
    };
  }

  /**
   * Stores the response's cookies and kept values.
   * @returns the name of a value that the response lacks
   */
  remember({ keep }: UserRequest, answer: HttpResponse): string | undefined {
    for (const cookie of answer.cookies) this.#rememberCookie(cookie);
    for (const [name, source] of Object.entries(keep)) {
      const value = keptValue(source, answer, this.#cookies);
      if (value === undefined) return sourceName(source);
      this.#kept.set(name, value);
    }
    return undefined;
  }

  /** Returns whether the user has to request this script or style now, and then counts it as cached. */
  needsAsset(target: string, now: number): boolean {
    for (const [known, at] of this.#assets) if (now - at >= ASSET_CACHE_TIME) this.#assets.delete(known);
    if (this.#assets.has(target)) return false;
    this.#assets.set(target, now);
    return true;
  }

  /** Whether the response clears or changes one of the user's cookies. */
  losesCookie({ cookies }: HttpResponse): boolean {
    return cookies.some((cookie) => {
      const { name, value } = parseCookie(cookie);
      return !isRouterCookie(name) && this.#cookies.has(name) && this.#cookies.get(name) !== value;
    });
  }

  #headers(own: Headers, host: string, lookup: Lookup): Map<string, string> {
    const headers = new Map([['host', host]]);
    for (const [name, template] of this.#scenario.headers) {
      const value = filled(template, lookup, inHeader);
      if (value !== undefined) headers.set(name, value);
    }
    for (const [name, template] of own) headers.set(name, known(filled(template, lookup, inHeader)));
    const cookies = [...this.#cookies].map(([name, value]) => `${name}=${value}`);
    const all = [headers.get('cookie') ?? [], cookies].flat().join('; ');
    if (all !== '') headers.set('cookie', all);
    return headers;
  }

  #lookup({ random, unique, other }: Chance): Lookup {
    const { choices } = this.#scenario.users;
    return (placeholder: Placeholder) => {
      const { name, ofOther } = placeholder;
      const cookie = cookieAt(placeholder);
      if (cookie !== undefined) return cookieText(this.#cookies.get(cookie));
      if (ofOther) return aboutUser(name, other, this.#scenario);
      if (name === 'unique') return unique;
      const texts = choices[name];
      if (texts !== undefined) return texts[Math.floor(random() * texts.length)];
      return this.#kept.get(name) ?? aboutUser(name, this.number, this.#scenario);
    };
  }

  #rememberCookie(cookie: string): void {
    const { name, value } = parseCookie(cookie);
    if (value === undefined) this.#cookies.delete(name);
    else this.#cookies.set(name, value);
  }
}

/** Returns a value that follows from the user's number alone. */
function aboutUser(name: string, number: number, { users }: Scenario): string | undefined {
  if (name === 'user') return String(number);
  const template: Template | undefined = users.data[name];
  return template && filled(template, () => String(number), String);
}

function known(text: string | undefined): string {
  if (text === undefined) throw new Error('the request needs a value that no response has supplied');
  return text;
}
