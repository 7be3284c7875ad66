/** State that outlasts its view, such as a search, so that a look at another view does not lose it. */
import { useState } from 'preact/hooks';

export type KeptName =
  | 'log-source'
  | 'log-search'
  | 'user-key'
  | 'user-service'
  | 'query'
  | 'query-service'
  | 'traffic-service';

const values = new Map<KeptName, string>();

/** Sets what a view will start with, for a link that leads to it. */
export function keep(name: KeptName, value: string): void {
  values.set(name, value);
}

export function useKept(name: KeptName): [string, (value: string) => void] {
  const [value, setValue] = useState(values.get(name) ?? '');
  const set = (next: string): void => {
    keep(name, next);
    setValue(next);
  };
  return [value, set];
}
