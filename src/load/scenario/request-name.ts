/** What a request is called in messages and reports. Pure. */
import type { UserRequest } from './scenario.ts';
import type { Place } from './template.ts';

/** Without the query, which may hold a secret. */
export function requestName({ method, path }: Pick<UserRequest, 'method' | 'path'>): string {
  const written = path.map((part) => (typeof part === 'string' ? part : placeName(part))).join('');
  return `${method} ${written.split('?')[0] ?? ''}`;
}

/** As the scenario writes it. */
export function placeName({ name, ofOther }: Place): string {
  return `\${${ofOther ? 'other.' : ''}${name}}`;
}
