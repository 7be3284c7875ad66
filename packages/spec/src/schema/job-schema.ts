/** The schema of `jobs`. */
import { portableSchedule } from '../jobs/schedule-syntax.ts';
import {
  cronSchedule,
  durationWithin,
  group,
  isSchedule,
  label,
  mapOf,
  shellCommand,
  text,
} from './schema-terms.ts';

const TIME_ZONE = 'a time zone such as Europe/Berlin';

const SCHEDULE = 'a cron schedule with five fields, such as "*/5 * * * *", or a name such as @daily';

/** Kubernetes knows only the names of the tz database, while Intl also takes other cases and abbreviations such as PST. */
function isTimeZone(timeZone: string): boolean {
  // The first use of Intl takes 20 ms.
  if (timeZone === 'UTC') return true;
  try {
    const canonical = new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone;
    return (
      canonical === timeZone || (timeZone.includes('/') && canonical.toLowerCase() !== timeZone.toLowerCase())
    );
  } catch {
    return false;
  }
}

const job = group('service, command, schedule', {
  service: label.describe('The service whose image, environment, files and volumes the job uses.'),
  command: shellCommand.describe('The shell command.'),
  schedule: cronSchedule(SCHEDULE, (schedule) => isSchedule(portableSchedule(schedule) ?? '')).describe(
    'When the job runs, as a cron schedule.',
  ),
  timeZone: text(TIME_ZONE, { pattern: /^[A-Z][A-Za-z0-9_+/-]*$/, longest: 64 })
    .refine(isTimeZone, { error: TIME_ZONE })
    .default('UTC')
    .describe('The time zone of the schedule.'),
  timeout: durationWithin('1s', '576h', '10m')
    .optional()
    .describe('How long one run may take, by default without a limit.'),
}).describe('One scheduled job.');

export const jobs = mapOf(label, job, {
  error: "a map such as cron: { service: web, command: php cron.php, schedule: '@hourly' }",
  most: 50,
});
