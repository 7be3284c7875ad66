/** The part of the status that says what users saw during the last release. */
import * as z from 'zod';

const counts = (description: string) =>
  z
    .object({
      responses: z.int().describe('How many requests got a response.'),
      errors: z.int().describe('How many of those failed, with a status of 500 or more.'),
      rejected: z.int().describe('How many got a status from 400 to 499.'),
      pages: z.int().describe('How many got the maintenance page of a release without overlap.'),
      cut: z.int().describe('How many were cut off before they had ended.').exactOptional(),
    })
    .describe(description)
    .readonly();

const service = z
  .object({
    name: z.string().describe('The name of the service.'),
    verdict: z
      .enum(['passed', 'unjudged', 'suspect', 'worse'])
      .describe(
        'passed, unjudged (too few requests, or it was down before), suspect (worse, but not proven) or worse.',
      ),
    during: counts('Its traffic during the release.'),
    before: counts('Its traffic just before the release.'),
  })
  .describe('One service that had traffic.')
  .readonly();

export const releaseReportSchema = z
  .object({
    since: z.int().describe('When the release began, in ms since the epoch.'),
    state: z
      .enum(['running', 'watching', 'ended'])
      .describe('running, watching (it is ready, and the verdict waits for more requests) or ended.'),
    services: z.array(service).readonly(),
    gap: z.string().describe('Why some requests were not counted.').exactOptional(),
  })
  .describe('What users saw during the last release. A restart of the controller clears it.')
  .readonly();

export type ReleaseReport = z.infer<typeof releaseReportSchema>;
export type ServiceReport = z.infer<typeof service>;
