/**
 * Rewrites a crontab's schedule so that croner and Kubernetes read it alike. They disagree about `?`, `L`, `#`, `5/10`, a Sunday of 7,
 * and whether a `*` in a list or with a step of 1 restricts the day. Pure.
 */

const NAMED: ReadonlyMap<string, string> = new Map([
  ['@hourly', '0 * * * *'],
  ['@daily', '0 0 * * *'],
  ['@midnight', '0 0 * * *'],
  ['@weekly', '0 0 * * 0'],
  ['@monthly', '0 0 1 * *'],
  ['@yearly', '0 0 1 1 *'],
  ['@annually', '0 0 1 1 *'],
]);

interface Field {
  readonly label: string;
  readonly least: number;
  readonly most: number;
  /** A name stands for its position. */
  readonly names?: readonly string[];
}

const SUNDAY = 7;
const WEEKDAY: Field = {
  label: 'day of the week',
  least: 0,
  most: SUNDAY,
  names: 'sun mon tue wed thu fri sat'.split(' '),
};
const DAY: Field = { label: 'day of the month', least: 1, most: 31 };
const FIELDS: readonly Field[] = [
  { label: 'minute', least: 0, most: 59 },
  { label: 'hour', least: 0, most: 23 },
  DAY,
  { label: 'month', least: 1, most: 12, names: 'jan feb mar apr may jun jul aug sep oct nov dec'.split(' ') },
  WEEKDAY,
];

/** Returns the schedule as five fields of numbers, or undefined if `scheduleFault` finds one. */
export function portableSchedule(schedule: string): string | undefined {
  const fields = portableFields(schedule);
  return fields.length !== FIELDS.length || fields.includes(undefined) ? undefined : fields.join(' ');
}

/** Keeps a schedule as it was written if Kubernetes reads that correctly. */
export function kubernetesSchedule(schedule: string): string {
  const portable = portableSchedule(schedule) ?? schedule;
  return numericFields(schedule).join(' ') === portable && !/[^\S ]/.test(schedule) ? schedule : portable;
}

/** Says what is expected of the first part that is wrong, as the end of "a cron schedule …". */
export function scheduleFault(schedule: string): string | undefined {
  const fields = portableFields(schedule);
  if (fields.length !== FIELDS.length)
    return `with five fields (${FIELDS.map(({ label }) => label).join(', ')}), or one of ${[...NAMED.keys()].join(', ')}`;
  const field = FIELDS[fields.indexOf(undefined)];
  if (field === undefined) return undefined;
  const { label, least, most, names } = field;
  const values = `${least} to ${most}${names ? ` or ${names[0]} to ${names.at(-1)}` : ''}`;
  return `whose ${label} is *, or a list of values and rising ranges from ${values}, with optional steps that fit into it`;
}

function numericFields(schedule: string): string[] {
  return (NAMED.get(schedule) ?? schedule)
    .toLowerCase()
    .split(/[ \t]+/)
    .map((text, index) => {
      const { least = 0, names = [] } = FIELDS[index] ?? {};
      return text.replace(/(?<=^|[,-])[a-z]{3}(?=$|[,/-])/g, (name) =>
        names.includes(name) ? String(least + names.indexOf(name)) : name,
      );
    });
}

function portableFields(schedule: string): (string | undefined)[] {
  return numericFields(schedule).map((text, index) => {
    const field = FIELDS[index] ?? WEEKDAY;
    if (hasLongStep(text, field)) return undefined;
    if (text === '*/1' && index >= FIELDS.indexOf(DAY)) return '*';
    if (/^\*(?:\/[1-9]\d?)?$/.test(text)) return text;
    const items = text.split(',').map((item) => portableItem(item, field));
    return items.includes(undefined) ? undefined : items.join();
  });
}

/** Such a step does not mean what it seems to: in a crontab, every 90 minutes is every hour. */
function hasLongStep(text: string, field: Field): boolean {
  const length = field === WEEKDAY ? SUNDAY : field.most - field.least + 1;
  return [...text.matchAll(/\/(\d+)/g)].some(([, step]) => Number(step) > length);
}

function portableItem(written: string, field: Field): string | undefined {
  const range = written.replace(/^\d+(?=\/)/, `$&-${field.most}`);
  const item = field === WEEKDAY ? range.replace(/^([1-6])-0\b/, `$1-${SUNDAY}`) : range;
  const [, first, last = first, step] = /^(\d\d?)(?:-(\d\d?)(?:\/([1-9]\d?))?)?$/.exec(item) ?? [];
  const from = Number(first);
  const to = Number(last);
  if (!(field.least <= from && from <= to && to <= field.most)) return undefined;
  return field === WEEKDAY && to === SUNDAY ? weekdaysFrom(from, step) : item;
}

/** Lists the days up to Sunday, which is 0 in the result. */
function weekdaysFrom(from: number, step = '1'): string {
  const days = Array.from(
    { length: Math.floor((SUNDAY - from) / Number(step)) + 1 },
    (_, at) => from + at * Number(step),
  );
  return days.map((day) => day % SUNDAY).join();
}
