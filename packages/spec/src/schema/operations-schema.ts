/** The schemas of `notify` and `maintenance`. */
import { MOST_PAGE_LENGTH } from '../maintenance-page.ts';
import { networks } from './router-schema.ts';
import { durationWithin, filePath, group, text, trueOrFalse } from './schema-terms.ts';
import { secretSource } from './value-source.ts';

export const notify = group('webhook, heartbeat', {
  webhook: secretSource
    .optional()
    .describe('The source of a URL that gets a JSON message when a problem begins, and when it ends.'),
  heartbeat: secretSource
    .optional()
    .describe('The source of a URL that is called every minute, but only while all is well.'),
});

const PAGE_SOURCE = 'exactly one of file, value';

const page = group(PAGE_SOURCE, {
  file: filePath.optional().describe('An HTML file, relative to the folder of holdfast.yaml.'),
  value: text(`HTML of at most ${MOST_PAGE_LENGTH} characters`, { longest: MOST_PAGE_LENGTH })
    .optional()
    .describe('The HTML itself.'),
})
  .refine((source) => Object.keys(source).length === 1, { error: PAGE_SOURCE })
  .meta({ oneOf: ['file', 'value'].map((name) => ({ required: [name] })) });

export const maintenance = group('page, allow and more', {
  page: page.optional().describe('The page that users get, by default a plain notice.'),
  retryAfter: durationWithin('1s', '24h', '5m')
    .optional()
    .describe('The value of the Retry-After header, by default 5m.'),
  allow: networks.optional().describe('The clients that still reach the application.'),
  whenUnavailable: trueOrFalse
    .optional()
    .describe("Whether the page also replaces the router's own 503, when no instance can take a request."),
});
