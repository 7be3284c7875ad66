/** Translates the health check of a service, or else of its image. Pure. */
import { valueAt } from '@holdfast/base';
import { isActive } from './inspect-compose.ts';
import { seconds } from './image-config.ts';
import type { ImageFacts } from './known-images.ts';
import { placeholder, rewrite } from './project/placeholder.ts';
import { replaceReferences } from './references.ts';
import { shellLine, shellReference, translatedWords } from './translate-process.ts';
import { noteOtherKeys, type Keys, type KeptService, type ServiceContext } from './translation.ts';

/** Compose never gives up on a container that starts slowly, and a first start often installs the application. */
const LEAST_START_SECONDS = 300;

/** A check stays a command, because `curl` accepts responses that `health.ready` does not, such as a redirect. */
export function translateHealth(context: ServiceContext): Keys | undefined {
  const {
    source: { healthcheck = {} },
    ports,
  } = context.service;
  const [kind, ...written] = healthcheck.test ?? imageTest(context);
  const byPort = ports.length > 0 ? { tcp: true, start: `${LEAST_START_SECONDS}s` } : undefined;
  if (written.length === 0 || healthcheck.disable === 'true') return byPort;
  if (!isAwaited(context)) {
    context.note(
      'healthcheck',
      'left out, because nothing waits for it, so it may never have passed; as `health.command` it would decide whether an instance is ready',
    );
    return byPort;
  }
  context.note('healthcheck', 'now also keeps requests away from an instance whenever it fails');
  const translated = ['test', 'interval', 'timeout', 'retries', 'start_period', 'start_interval', 'disable'];
  noteOtherKeys(healthcheck, translated, 'healthcheck', context.note);
  const words = translatedWords(
    written.map((word) => withOwnAddress(word, context.service)),
    'healthcheck',
    context,
  );
  return {
    command: kind === 'CMD-SHELL' ? script(words.join(' '), context) : shellLine(words, context),
    ...translateTimes(context.service),
  };
}

/** Compose sends requests to an unhealthy container as to any other. A check matters only to those that wait for it. */
function isAwaited({ service, facts }: ServiceContext): boolean {
  return Object.values(facts.compose.services ?? {}).some(
    (other) =>
      isActive(other, facts) &&
      valueAt(other.depends_on, service.composeName, 'condition') === 'service_healthy',
  );
}

/** An image that checks itself with a program of its own often has no shell. */
function imageTest({ service, note }: ServiceContext): readonly string[] {
  const test = service.image.Healthcheck?.Test ?? [];
  if (test[0] !== 'CMD' || /\b(curl|wget|sh|bash)$/.test(test[1] ?? '')) return test;
  note('healthcheck', "the image's own is left out; if the image has /bin/sh, it can be `health.command`");
  return [];
}

/** Code from the folder may also run on a machine, where each instance has another port. */
function withOwnAddress(word: string, { hosts, ports: [main], source }: KeptService): string {
  const local = ['localhost', '127.0.0.1'];
  return replaceReferences(
    word,
    [...local, ...hosts.filter((host) => !host.includes('.'))],
    ({ host, port, isUrl }) => {
      const name = local.includes(host) ? host : 'localhost';
      const called = port ?? (isUrl && !word.includes('https:') ? 80 : 0);
      if (source.build !== undefined && called === main?.port)
        return `${name}:${placeholder({ kind: 'provided', name: 'PORT' })}`;
      return port === undefined ? name : `${name}:${port}`;
    },
  );
}

/** A shell expands nothing inside single quotes, so a variable closes the quotes around it. */
function script(line: string, context: ServiceContext): string {
  let before = '';
  return rewrite(
    line,
    (part) => {
      before += part;
      return part;
    },
    (found) => {
      const [open = ''] =
        /['"]/.exec(before.replace(/^(?:\\.|'[^']*'|"(?:\\.|[^"\\])*"|[^'"\\])*/s, '')) ?? [];
      return `${open}${shellReference(found, context)}${open}`;
    },
  );
}

function translateTimes({ source: { healthcheck = {} }, image }: KeptService): Keys {
  const declared: NonNullable<ImageFacts['Healthcheck']> = image.Healthcheck ?? {};
  const time = (own: string | undefined, nanoseconds = 0, usual = 30): number =>
    (own === undefined ? Math.ceil(nanoseconds / 1e9) : seconds(own)) || usual;
  const retries = Number(healthcheck.retries ?? declared.Retries) || 3;
  // This is how long Compose waits before it calls a new container unhealthy.
  const start =
    time(healthcheck.start_period, declared.StartPeriod, 0) +
    time(healthcheck.interval, declared.Interval) * retries;
  return {
    start: `${Math.min(Math.max(start, LEAST_START_SECONDS), 3600)}s`,
    timeout: `${Math.min(time(healthcheck.timeout, declared.Timeout), 60)}s`,
  };
}
