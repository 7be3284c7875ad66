import type { RouterTls } from './model.ts';

/** Returns the names of the secrets with the router's certificates. The first has the default certificate. */
export function tlsSecrets(
  tls: { [Key in 'secret' | 'extraSecrets']?: RouterTls[Key] | undefined } = {},
): string[] {
  return tls.secret === undefined ? [] : [tls.secret, ...(tls.extraSecrets ?? [])];
}
