/** What differs between the services that receive messages and heartbeats: the body that they take, and how they refuse one. Pure. */
import { OperationError, parseJson, valueAt } from '@holdfast/base';
import { plainText, type Message } from './message.ts';

/** The receiver works, but has not taken this message. It may take another one. */
export class MessageRefused extends OperationError {}

const TEAMS = /\.(logic\.azure|api\.powerplatform)\.com$/;
const DISCORD = /^(\w+\.)?discord(app)?\.com$/;
/** In characters. */
const LONGEST_ON_DISCORD = 2_000;

/** Most receivers take Slack's `text`, and ignore the other fields. */
export function bodyFor({ hostname, pathname }: URL, message: Message): object {
  // A workflow responds with 202, and then fails without a card. Other workflows at these hosts may use the usual fields.
  if (TEAMS.test(hostname)) return { ...message, type: 'message', attachments: [cardOf(message)] };
  // It rejects unknown fields.
  if (hostname === 'chat.googleapis.com') return { text: message.text };
  if (DISCORD.test(hostname) && !pathname.endsWith('/slack'))
    return { content: plainText(message).slice(0, LONGEST_ON_DISCORD), allowed_mentions: { parse: [] } };
  return message;
}

/** Unlike a TextBlock, a TextRun is not read as Markdown. */
function cardOf(message: Message): object {
  const body = plainText(message)
    .split('\n')
    .map((text) => ({ type: 'RichTextBlock', inlines: [{ type: 'TextRun', text }] }));
  return {
    contentType: 'application/vnd.microsoft.card.adaptive',
    content: { type: 'AdaptiveCard', version: '1.2', body },
  };
}

/** A timeout, a rate limit and a gateway's error say nothing about the message. */
export function isRefusal(status: number): boolean {
  return status >= 400 && status <= 500 && status !== 408 && status !== 429;
}

/**
 * Returns why a call with a 2xx status has had no effect, if the reply says so. Healthchecks.io replies with `OK (not found)` and
 * `OK (rate limited)`, and others with JSON. The result never quotes the reply, which may have a part of the URL.
 */
export function whyDropped(reply: string): string | undefined {
  const [, words] = /^(?:OK \()?(not found|rate limited)\)?$/i.exec(reply.trim()) ?? [];
  if (words !== undefined)
    return /found/i.test(words)
      ? 'does not know this URL: check it for a typo'
      : 'has ignored the call because of its rate limit';
  return valueAt(parseJson(reply), 'ok') === false ? 'its reply says that the call has failed' : undefined;
}
