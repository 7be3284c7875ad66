/** The options that the router and the instances of a stateful service must agree on. */

/** The part of a request that identifies its user. */
export type UserKey =
  | { readonly kind: 'header'; readonly name: string }
  /** With `assign`, the router sets the cookie if it is missing. */
  | { readonly kind: 'cookie'; readonly name: string; readonly assign: boolean }
  | { readonly kind: 'query'; readonly name: string }
  /** A path segment, counted from 1. */
  | { readonly kind: 'path'; readonly segment: number };

/** The client's address. The router puts exactly one into this header, and believes only trusted proxies about it. */
export const ADDRESS_KEY = { kind: 'header', name: 'x-forwarded-for' } as const satisfies UserKey;

export interface SessionOptions {
  readonly key: UserKey;
  /** The lifetime of an unused session, in ms. */
  readonly idle: number;
}
