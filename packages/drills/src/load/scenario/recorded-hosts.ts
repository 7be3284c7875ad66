/** Decides which hosts of a recording belong to the application. Pure. */

/** A name such as `api.shop.example`, `api-v2.shop.example` or `shop-api.example.org`. */
const API_LABEL = /(?:^|[.-])(?:api|graphql|backend)\d*[.-]/;

export const STATIC_FILE = /\.(?:m?js|css|map|woff2?|[ot]tf|png|jpe?g|gif|svg|webp|avif|ico)$/i;

/** Whether the user has named `host`. A name without a port stands for every port. */
export function isChosen(host: string, chosen: readonly string[]): boolean {
  return chosen.some((name) => [host, withoutPort(host)].includes(name.toLowerCase()));
}

/** A site is the same with and without `www`. */
export function isSameHost(host: string, main: string): boolean {
  return withoutWww(host) === withoutWww(main);
}

/**
 * Whether `host` looks like the API of the pages on `main`: another port, or an API's name in the same domain. Other
 * subdomains tend to be other programs (analytics, sign-on, a CDN), whose paths the application does not have.
 */
export function isApiHost(host: string, main: string): boolean {
  const name = withoutPort(host);
  const page = withoutWww(withoutPort(main));
  if (withoutWww(name) === page) return true;
  const parent = page.slice(page.indexOf('.') + 1);
  const domain = [page, ...(parent.includes('.') ? [parent] : [])].find((end) => name.endsWith(`.${end}`));
  return domain !== undefined && API_LABEL.test(name.slice(0, -domain.length));
}

function withoutPort(host: string): string {
  return host.replace(/:\d+$/, '');
}

function withoutWww(host: string): string {
  return host.replace(/^www\./, '');
}
