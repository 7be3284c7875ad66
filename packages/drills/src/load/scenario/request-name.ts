/** Names requests for messages and reports. Pure. */
import type { UserRequest } from './scenario.ts';
import type { Placeholder } from './template.ts';

/** The query is left out, because it may contain a secret. */
export function requestName({ method, path }: Pick<UserRequest, 'method' | 'path'>): string {
  const written = path.map((part) => (typeof part === 'string' ? part : placeholderName(part))).join('');
  return `${method} ${written.split('?')[0] ?? ''}`;
}

/** Returns a placeholder as it is written in a scenario. */
export function placeholderName({ name, ofOther }: Placeholder): string {
  return `\${${ofOther ? 'other.' : ''}${name}}`;
}
