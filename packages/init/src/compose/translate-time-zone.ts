/** Finds the time zone in which a database container computed NOW(). A managed server has UTC unless a setting says otherwise. Pure. */
import { orUndefined } from '@holdfast/base';
import { dockerfileOf } from './image-config.ts';
import { scriptTextsOf } from './start-up-scripts.ts';
import type { ServiceContext } from './translation.ts';

export const ZONE_FILE = /^\/etc\/(localtime|timezone)$/;

const ADVICE = 'so the database runs in UTC; to keep its times, set `database.settings.time_zone`';

/**
 * Returns the value of `time_zone`.
 * @param option what the server's options say
 */
export function translateTimeZone(context: ServiceContext, option: string | undefined): string | undefined {
  // SET GLOBAL would end with the temporary server that runs the scripts.
  const persisted = /\bSET\s+(?:PERSIST\s+|@@PERSIST\.)time_zone\s*=\s*['"]([\w/:+-]+)/i.exec(
    scriptTextsOf(context.service).join('\n'),
  );
  const chosen = persisted?.[1] ?? option ?? 'SYSTEM';
  return chosen.toUpperCase() === 'SYSTEM' ? systemZone(context) : chosen;
}

/** As in the C library, TZ overrides /etc/localtime. */
function systemZone({ service: { variables, source }, facts, note }: ServiceContext): string | undefined {
  const known = (written: string, path: string, problem: string): string | undefined => {
    const zone = zoneOf(written);
    if (zone === undefined) note(path, `${problem}, ${ADVICE}`);
    return zone;
  };
  const { TZ: written = '' } = variables;
  if (written !== '' && !written.endsWith('/etc/localtime'))
    return known(written, 'environment.TZ', 'is no time zone that MariaDB knows');
  const mounts = (source.volumes ?? []).filter(({ target }) => ZONE_FILE.test(target));
  const mount = mounts.find(({ target }) => target === '/etc/localtime') ?? mounts[0];
  if (mount !== undefined)
    return known(mount.source ?? '', 'volumes', `${mount.target} with the host's time zone is left out`);
  const dockerfile = source.build && facts.dockerfiles.get(dockerfileOf(source.build));
  const [, linked] = /^[^#\n]*zoneinfo\/(\S+)\s+\/etc\/localtime/m.exec(dockerfile ?? '') ?? [];
  return linked && known(linked, 'build', 'sets a time zone that the Dockerfile does not show');
}

function zoneOf(written: string): string | undefined {
  const name = written.replace(/^:?(.*\/zoneinfo\/)?/, '');
  // POSIX counts the hours west of Greenwich, so JST-9 is +09:00.
  const [, sign, hours, minutes = '00'] = /^[A-Z]{3,5}([+-]?)(\d\d?)(?::(\d\d))?$/.exec(name) ?? [];
  if (hours !== undefined)
    return `${sign === '-' || Number(hours) === 0 ? '+' : '-'}${hours.padStart(2, '0')}:${minutes}`;
  // Intl also accepts offsets and abbreviations, which the C library reads as UTC.
  const isName =
    /^([A-Z]\w+(\/[A-Z][\w+-]*)+|[A-Z][a-z]+|UTC|GMT|[CEMW]ET|[EHM]ST|PRC|RO[CK]|[CEMP]ST\d[CEMP]DT)$/.test(
      name,
    );
  return isName && orUndefined(() => new Intl.DateTimeFormat('en', { timeZone: name }), RangeError)
    ? name
    : undefined;
}
