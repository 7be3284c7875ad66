/** The entries of an HTTP Archive (HAR 1.2), and each as a request to send again. Pure. */
import { z } from 'zod';
import { UserError } from '../../app/failure.ts';
import type { RecordedRequest } from './recorded-scenario.ts';

/** What a method and the name of a header are made of (RFC 9110, 5.6.2). */
const TOKEN = /^[\w!#$%&'*+.^`|~-]+$/;

const headers = z.array(z.object({ name: z.string(), value: z.string() })).default([]);
const postDataSchema = z.object({
  mimeType: z.string().default(''),
  text: z.string().optional(),
  params: z
    .array(z.object({ name: z.string(), value: z.string().default(''), fileName: z.string().optional() }))
    .default([]),
});
const entrySchema = z.object({
  startedDateTime: z.string(),
  request: z.object({
    method: z.string().regex(TOKEN),
    url: z.string(),
    headers,
    postData: postDataSchema.optional(),
  }),
  response: z.object({
    status: z.number(),
    headers,
    content: z.object({ mimeType: z.string().nullish() }).optional(),
  }),
});
const archiveSchema = z.object({ log: z.object({ entries: z.array(entrySchema) }) });
export type Entry = z.output<typeof entrySchema>;
type PostData = z.output<typeof postDataSchema>;

/** The load has its own: of the connection, of the browser's memory, and of where the page was. */
const LEFT_OUT =
  /^(?:host$|connection$|content-length$|cookie$|accept-encoding$|transfer-encoding$|origin$|referer$|if-|sec-|upgrade)/i;
const BOUNDARY = 'holdfast-recorded-form';

/** @param file as messages name it. @throws UserError when it is no HTTP Archive */
export function entriesOf(text: string, file: string): readonly Entry[] {
  const wrong = (why: string, cause?: unknown): UserError =>
    new UserError(
      `${file} is no HTTP Archive: ${why}. Save the requests as HAR in the browser's developer tools.`,
      { cause },
    );
  let data: unknown;
  try {
    data = JSON.parse(text);
  } catch (error) {
    throw wrong('it is not JSON', error);
  }
  const found = archiveSchema.safeParse(data);
  if (found.success) return found.data.log.entries;
  const [issue] = found.error.issues;
  throw wrong(`${issue?.path.join('.') ?? ''} is missing or of another kind`);
}

/** The values of a header of the answer. Firefox joins them by line breaks. */
export function answered({ response }: Entry, header: string): string[] {
  return response.headers.flatMap(({ name, value }) =>
    name.toLowerCase() === header ? value.split('\n') : [],
  );
}

export function isRedirect({ response: { status } }: Entry): boolean {
  return status >= 300 && status !== 304;
}

export function requestOf({ request: { method, url, headers, postData } }: Entry): RecordedRequest {
  const { pathname, search } = new URL(url);
  const sent = headers.flatMap(({ name, value }) =>
    TOKEN.test(name) && !LEFT_OUT.test(name) ? [[name.toLowerCase(), value] as const] : [],
  );
  const request = { method, path: pathname + search, headers: sent };
  if (postData === undefined) return request;
  const { type, body } = bodyOf(postData, sent.find(([name]) => name === 'content-type')?.[1]);
  const others = sent.filter(([name]) => name !== 'content-type');
  return { ...request, headers: type === '' ? others : [...others, ['content-type', type]], body };
}

/** A form may be there as its fields alone. */
function bodyOf({ mimeType, text = '', params }: PostData, type = mimeType): { type: string; body: string } {
  if (text !== '' || params.length === 0) return { type, body: text };
  if (/^multipart\//i.test(type))
    return {
      type: `multipart/form-data; boundary=${BOUNDARY}`,
      body: `${params.map(partOf).join('')}--${BOUNDARY}--\r\n`,
    };
  return {
    type: 'application/x-www-form-urlencoded',
    body: new URLSearchParams(params.map(({ name, value }): [string, string] => [name, value])).toString(),
  };
}

function partOf({ name, value, fileName }: PostData['params'][number]): string {
  const quoted = (text: string): string => `"${text.replaceAll(/["\r\n]/g, encodeURIComponent)}"`;
  const file = fileName === undefined ? '' : `; filename=${quoted(fileName)}`;
  return `--${BOUNDARY}\r\nContent-Disposition: form-data; name=${quoted(name)}${file}\r\n\r\n${value}\r\n`;
}
