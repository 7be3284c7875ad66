/** The schema of the smoke test. */
import * as z from 'zod';
import { group, headerName, httpPath, mapOf, text, wholeNumber } from './schema-terms.ts';

const METHODS = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE'];
const MOST_REQUESTS = 20;

const request = group('path and more', {
  method: z
    .enum(METHODS, { error: METHODS.join(', ') })
    .default('GET')
    .describe('The HTTP method.'),
  path: httpPath.describe('The path, with a query if there is one.'),
  headers: mapOf(
    headerName,
    // Only visible ASCII and inner spaces can be sent unchanged (RFC 9110, section 5.5).
    text('text of one line', { pattern: /^[!-~]([ -~]*[!-~])?$/, longest: 4000 }),
    { error: 'a map from a header to its value' },
  )
    .prefault({})
    .describe('The request headers.'),
  body: text('text', { longest: 10_000 }).optional().describe('The request body.'),
  status: wholeNumber(200, 599).default(200).describe('The expected response status.'),
}).describe('One request through the router, with its expected status.');

const REQUESTS = `a list of at most ${MOST_REQUESTS} requests`;

export const smoke = z
  .array(request, { error: REQUESTS })
  .max(MOST_REQUESTS, { error: REQUESTS })
  .prefault([])
  .describe('The requests that `holdfast smoke` and `helm test` send, in this order.');
