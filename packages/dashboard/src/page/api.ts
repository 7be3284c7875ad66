/** Requests to the dashboard's server, and polling that rests while the page is hidden. */
import { useEffect, useState } from 'preact/hooks';
import { messageOf } from '@holdfast/base';

/** A poll that takes longer counts as a lost connection, in ms. */
const POLL_TIMEOUT = 15_000;

/** Sends a POST if there is a body. @throws an Error whose message is meant for the user */
export async function request<Result>(path: string, body?: object): Promise<Result> {
  const init: RequestInit =
    body === undefined
      ? { signal: AbortSignal.timeout(POLL_TIMEOUT) }
      : { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  const response = await fetch(`api/${path}`, init).catch(() => {
    throw new Error(
      'holdfast dashboard does not respond. If it has stopped, start it and open its new link.',
    );
  });
  if (response.ok) return (await response.json()) as Result;
  const isJson = response.headers.get('content-type')?.includes('json') === true;
  throw new Error(isJson ? ((await response.json()) as { error: string }).error : await response.text());
}

export interface Polled<Value> {
  /** The last value, which is kept while polls fail. */
  readonly value?: Value | undefined;
  readonly error?: string;
}

/**
 * Calls `read` with its last result, `interval` ms after each response. It starts again when `key` changes.
 */
export function usePoll<Value>(
  key: string,
  interval: number,
  read: (last: Value | undefined) => Promise<Value>,
): Polled<Value> {
  const [polled, setPolled] = useState<Polled<Value> & { key?: string }>({});
  useEffect(() => {
    let isActive = true;
    let timer: number | undefined;
    let value: Value | undefined;
    const poll = async (): Promise<void> => {
      try {
        if (!document.hidden) value = await read(value);
        if (isActive && !document.hidden) setPolled({ key, value });
      } catch (error) {
        if (isActive) setPolled({ key, value, error: messageOf(error) });
      }
      if (isActive) timer = window.setTimeout(() => void poll(), interval);
    };
    void poll();
    return () => {
      isActive = false;
      clearTimeout(timer);
    };
  }, [key]);
  return polled.key === key ? polled : {};
}
