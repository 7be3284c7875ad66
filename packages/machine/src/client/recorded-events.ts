/** The events that commands add to the timeline. They are kept in a file, because a restore may run without a controller. */
import { join } from 'node:path';
import { parseJson } from '@holdfast/base';
import { readIfThere, writeJson } from '@holdfast/base/files';
import { HISTORY_SPAN, type TimelineEvent } from '@holdfast/engine/status';

const FILE = 'events.json';

/** Returns those of the hour before `now`. */
export async function recordedEvents(folder: string, now: number): Promise<TimelineEvent[]> {
  const events = parseJson(await readIfThere(join(folder, FILE)));
  return Array.isArray(events) ? (events as TimelineEvent[]).filter(({ at }) => at > now - HISTORY_SPAN) : [];
}

export async function recordEvent(folder: string, event: TimelineEvent): Promise<void> {
  await writeJson(join(folder, FILE), [...(await recordedEvents(folder, event.at)), event]);
}
