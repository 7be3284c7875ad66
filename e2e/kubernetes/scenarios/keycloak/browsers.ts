/** Users who log in to Keycloak through its pages, as a browser and its application do. Nothing is retried. */
import { inspect } from 'node:util';
import { LoadLoop } from '@holdfast/testing/load-loop';
import { until } from '@holdfast/testing/until';

const CALLBACK = 'http://shop.example/callback';
const PASSWORD = 'a password for tests';
/** The first users stay logged in, and the others log in with a new browser each time. */
const USERS = { staying: 6, arriving: 2 };
const NAMES = Array.from({ length: USERS.staying + USERS.arriving }, (_, index) => `user-${index}`);
/** A timeout for a busy machine, in ms. */
const WITHIN = 300_000;

export const REALM = {
  realm: 'shop',
  enabled: true,
  sslRequired: 'none',
  clients: [{ clientId: 'shop', publicClient: true, redirectUris: [CALLBACK] }],
  users: NAMES.map((username) => ({
    username,
    enabled: true,
    email: `${username}@shop.example`,
    firstName: 'Test',
    lastName: username,
    credentials: [{ type: 'password', value: PASSWORD }],
  })),
};

class MaintenancePage extends Error {}

type Jar = Map<string, string>;

export class Browsers extends LoadLoop {
  /** Every response that is neither the expected one nor the maintenance page, and every session that has ended. */
  readonly problems: string[] = [];
  requests = 0;
  maintenancePages = 0;
  readonly #endpoint: string;
  /** When each user's latest successful visit began. */
  readonly #servedAt = new Map<string, number>();

  constructor(url: string) {
    super();
    this.#endpoint = `${url}realms/${REALM.realm}/protocol/openid-connect/`;
    for (const [index, name] of NAMES.entries()) {
      const stays = index < USERS.staying;
      const jar: Jar = new Map();
      const visit = (): Promise<void> =>
        stays && this.#servedAt.has(name) ? this.#comeBack(jar) : this.#logIn(name, stays ? jar : new Map());
      this.repeat(
        () => this.#attempt(name, visit).then(() => this.pause(stays ? 2_000 : 5_000)),
        index * 250,
      );
    }
  }

  /** Resolves when everybody has made a whole visit that began after this call. */
  untilServed(): Promise<void> {
    const since = Date.now();
    return until('everybody is served', WITHIN, async () => {
      if (this.problems.length > 0) return true;
      return NAMES.every((name) => (this.#servedAt.get(name) ?? 0) > since);
    });
  }

  async #attempt(name: string, visit: () => Promise<void>): Promise<void> {
    const began = Date.now();
    try {
      await visit();
      this.#servedAt.set(name, began);
    } catch (error) {
      if (error instanceof MaintenancePage) this.maintenancePages += 1;
      else
        this.problems.push(
          `${new Date().toISOString()} ${name}: ${String(error)} ${inspect((error as Error).cause)}`,
        );
    }
  }

  async #logIn(username: string, jar: Jar): Promise<void> {
    const { text: page, url } = await this.#send(this.#authorization({}), 200, jar);
    const assets = page.matchAll(/<(?:script|link)[^>]* (?:src|href)="([^"]+\.(?:js|css))"/g);
    for (const [, path = ''] of assets) await this.#send(new URL(path, url).href, 200, jar);
    const action = /<form[^>]* action="([^"]+)"/.exec(page)?.[1]?.replaceAll('&amp;', '&') ?? '';
    await this.#redeem((await this.#send(action, 302, jar, { username, password: PASSWORD })).location);
  }

  /** Single sign-on: the browser's session gets the application a token without a password. */
  async #comeBack(jar: Jar): Promise<void> {
    await this.#redeem((await this.#send(this.#authorization({ prompt: 'none' }), 302, jar)).location);
  }

  #authorization(more: Record<string, string>): string {
    const query = {
      client_id: 'shop',
      redirect_uri: CALLBACK,
      response_type: 'code',
      scope: 'openid',
      ...more,
    };
    return `${this.#endpoint}auth?${new URLSearchParams(query).toString()}`;
  }

  /** The application's own request has no cookie, so it may reach another instance. */
  async #redeem(location: string): Promise<void> {
    const code = new URL(location).searchParams.get('code');
    if (code === null) throw new Error(`is not logged in: ${location}`);
    const form = { grant_type: 'authorization_code', client_id: 'shop', redirect_uri: CALLBACK, code };
    await this.#send(`${this.#endpoint}token`, 200, new Map(), form);
  }

  async #send(url: string, expected: number, jar: Jar, form?: Record<string, string>) {
    this.requests += 1;
    const response = await fetch(url, {
      redirect: 'manual',
      // Keycloak replaces a file of its gzip cache in two steps, so simultaneous first requests for it can get a 404 of Keycloak's own.
      headers: { cookie: [...jar.values()].join('; '), 'accept-encoding': 'identity' },
      ...(form && { method: 'POST', body: new URLSearchParams(form) }),
    });
    for (const line of response.headers.getSetCookie()) {
      const [name = ''] = line.split('=');
      if (/max-age=0/i.test(line)) jar.delete(name);
      else jar.set(name, line.split(';')[0] ?? '');
    }
    const text = await response.text();
    if (response.status === 503 && text.includes('We will be back soon')) throw new MaintenancePage();
    if (response.status !== expected)
      throw new Error(`${new URL(url).pathname} responded with ${response.status}: ${text.slice(0, 120)}`);
    return { text, url, location: response.headers.get('location') ?? '' };
  }
}
