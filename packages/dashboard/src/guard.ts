/** Admits only the browser that has opened the one-time link, and only from the dashboard's own page. */
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import type { Context, MiddlewareHandler } from 'hono';
import { getCookie, setCookie } from 'hono/cookie';

const COOKIE = 'holdfast-dashboard';
const HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
  'cache-control': 'no-store',
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
};

export class Guard {
  /**
   * The page's random path. A browser sends a cookie to every port of a host, so only its path keeps it from the
   * application and from other servers on 127.0.0.1.
   */
  readonly path = `/${secret(9)}/`;
  readonly #session = secret(32);
  readonly #port: number;
  readonly #onNextLink: (link: string) => void;
  #token = secret(24);

  /** @param onNextLink receives a new link whenever one has been used */
  constructor(port: number, onNextLink: (link: string) => void) {
    this.#port = port;
    this.#onNextLink = onNextLink;
  }

  get link(): string {
    return `http://127.0.0.1:${this.#port}${this.path}?token=${this.#token}`;
  }

  readonly middleware: MiddlewareHandler = async (c, next) => {
    for (const [name, value] of Object.entries(HEADERS)) c.header(name, value);
    if (!this.#isOwnOrigin(c))
      return c.text('The dashboard responds only to its own page on 127.0.0.1.\n', 403);
    if (!isSame(getCookie(c, COOKIE), this.#session) && !this.#redeem(c))
      return c.text('Open the newest link that holdfast dashboard has printed. Each link works once.\n', 401);
    return next();
  };

  /** The Host check stops DNS rebinding. Browsers send an Origin with every POST, and leave it out of their own GETs. */
  #isOwnOrigin({ req }: Context): boolean {
    const own = ['127.0.0.1', 'localhost']
      .map((name) => new URL(`http://${name}:${this.#port}`))
      .find(({ host }) => host === req.header('host'));
    const origin = req.header('origin');
    return own !== undefined && (origin === own.origin || (origin === undefined && req.method === 'GET'));
  }

  #redeem(c: Context): boolean {
    if (c.req.path !== this.path || !isSame(c.req.query('token'), this.#token)) return false;
    this.#token = secret(24);
    setCookie(c, COOKIE, this.#session, { path: this.path, httpOnly: true, sameSite: 'Strict' });
    this.#onNextLink(this.link);
    return true;
  }
}

function secret(bytes: number): string {
  return randomBytes(bytes).toString('base64url');
}

function isSame(given: string | undefined, expected: string): boolean {
  const digest = (text: string): Buffer => createHash('sha256').update(text).digest();
  return given !== undefined && timingSafeEqual(digest(given), digest(expected));
}
