/** The JSON body of a notification. Its field names are released. Pure. */
import * as z from 'zod';
import { shortDigest, withTargetFlags } from '@holdfast/base';
import { duration } from '@holdfast/base/text';
import { summarySchema, type Transition } from './incidents.ts';

export const messageSchema = z.object({
  /** It is the same in every attempt to deliver the message. */
  id: z.string(),
  /** It is the same in the messages about the beginning and the end. */
  incident: z.string(),
  event: z.enum(['begin', 'end', 'test']),
  app: z.string(),
  place: z.string(),
  /** In RFC 3339. */
  time: z.string(),
  since: z.string(),
  problem: summarySchema.exactOptional(),
  /** All that a Slack-compatible receiver shows. */
  text: z.string(),
});

export type Message = z.infer<typeof messageSchema>;

export interface Sender {
  readonly app: string;
  /** Tells this installation from others of the same application. */
  readonly place: string;
  /** What points a command at it, such as ` --context NAME --namespace shop`. */
  readonly flags: string;
}

export function messageOf({ event, incident }: Transition, sender: Sender, now: number): Message {
  const { key, since, goneAt = now, occurrence, problem: found } = incident;
  const { app, place, flags } = sender;
  const problem = {
    ...found,
    reason: withTargetFlags(found.reason, flags),
    ...(found.advice !== undefined && { advice: withTargetFlags(found.advice, flags) }),
    command: `holdfast ${found.command}${flags}`,
  };
  const { part, reason, effect, advice, command } = problem;
  const text =
    event === 'begin'
      ? chatText(`Problem in ${app} (${place})`, [`${part}: ${reason}`, effect, advice, `See: ${command}`])
      : chatText(`Resolved in ${app} (${place}) after ${duration(Math.max(0, goneAt - since))}`, [
          `${part}: ${reason}`,
        ]);
  const id = shortDigest(JSON.stringify([app, place, key, since]));
  return {
    id: `${occurrence === undefined ? id : shortDigest(id + occurrence)}-${problem.kind}-${event}`,
    incident: id,
    event,
    app,
    place,
    time: timeOf(now),
    since: timeOf(since),
    problem,
    text,
  };
}

export function testMessage(id: string, { app, place }: Sender, now: number): Message {
  const text = chatText(`Test from ${app} (${place})`, ['Messages about problems will arrive here.']);
  return { id, incident: id, event: 'test', app, place, time: timeOf(now), since: timeOf(now), text };
}

function timeOf(ms: number): string {
  return new Date(ms).toISOString();
}

/**
 * The lines may quote a service. In a code block they format nothing and mention nobody, and Slack's three control characters are
 * escaped (https://api.slack.com/reference/surfaces/formatting#escaping).
 */
function chatText(title: string, lines: readonly (string | undefined)[]): string {
  const body = lines.filter((line) => line !== undefined).join('\n');
  return [title, '```', body.replaceAll('`', "'"), '```']
    .join('\n')
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;');
}

/** Undoes `chatText`, for a receiver that has other markup. */
export function plainText({ text }: Message): string {
  return text
    .replaceAll('\n```', '')
    .replaceAll('&lt;', '<')
    .replaceAll('&gt;', '>')
    .replaceAll('&amp;', '&');
}
