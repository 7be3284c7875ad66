/** The words for a process that does not respond, in `status` and in logs. Pure. */

export function silenceText(title: string, cause: string): string {
  return `${title} does not respond, and ${cause}`;
}

export function killedText(title: string, cause: string): string {
  return `${silenceText(title, cause)}, so it is killed and started again`;
}

export const LIVE_PATH = '/live';
export const STALLED_TEXT = 'a reconciliation does not end';

/** The body of a response to `GET /live`. A process that is live names its children that do not respond. */
export function liveText(problems: readonly string[] = []): string {
  return ['live', ...problems].join('\n');
}

/** Returns the problems in a `liveText`, and none for any other text. */
export function problemsIn(text: string): string[] {
  const [first, ...problems] = text.trim().split('\n');
  return first === 'live' ? problems : [];
}
