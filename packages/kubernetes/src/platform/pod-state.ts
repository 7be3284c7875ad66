/** Reads the state that one of Holdfast's pods serves as JSON. It avoids `fetch`, whose code takes 15 MB of memory. */
import { Agent, type OutgoingHttpHeaders } from 'node:http';
import type * as z from 'zod';
import { sendMessage } from '@holdfast/sessions/protocol';

/** An idle connection is closed before the 5 s after which the pods close it. */
const agent = new Agent({ keepAlive: true, timeout: 4_000 });

/** Returns undefined if the pod is starting, stopping, unreachable or of another version. */
export async function fetchPodState<State>(
  url: string,
  schema: z.ZodType<State>,
  { headers = {}, timeoutMs }: { readonly headers?: OutgoingHttpHeaders; readonly timeoutMs: number },
): Promise<State | undefined> {
  try {
    const { status, text } = await sendMessage(agent, { url, method: 'GET', headers, timeoutMs });
    return status === 200 ? schema.parse(JSON.parse(text)) : undefined;
  } catch {
    return undefined;
  }
}
