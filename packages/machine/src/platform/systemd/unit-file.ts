/** Renders the systemd unit that runs an application's controller. See systemd.service(5) and systemd.syntax(7). Pure. */
import { dirname } from 'node:path';
import { UserError } from '@holdfast/base';
import { SMALL_MALLOC } from '@holdfast/base/processes';
import { printable } from '@holdfast/base/text';

/** Set in a controller that a unit of `install-service` has started. Its value is the unit's name. */
export const UNIT_VARIABLE = 'HOLDFAST_UNIT';

/** The variables that go into the unit, which every user can read. The controller needs some before it can read its own files. */
const PUBLIC_VARIABLES: readonly string[] = [
  'PATH',
  'TMPDIR',
  'LANG',
  'LC_ALL',
  'TZ',
  'NODE_ENV',
  'NODE_EXTRA_CA_CERTS',
];

export interface UnitInput {
  readonly app: string;
  /** The absolute path of `holdfast.yaml`. */
  readonly file: string;
  /** The controller's program and arguments. */
  readonly command: readonly string[];
  /** The user that a system unit runs as. A user unit has none. */
  readonly user: string | undefined;
  readonly shell: Readonly<Record<string, string | undefined>>;
  /** The exit code of a controller that finds another one running. */
  readonly takenCode: number;
}

export function unitName(app: string): string {
  return `holdfast-${app}.service`;
}

/** Returns the first line of a unit, which says whose it is. */
export function unitHeader(file: string): string {
  return `# Written by holdfast install-service for ${JSON.stringify(file)}.`;
}

/** Returns the program that a unit of `unitFile` starts. */
export function programOf(unit: string): string | undefined {
  return /^ExecStart=:"([^"]+)"/m.exec(unit)?.[1]?.replaceAll('%%', '%');
}

/** @throws UserError for a path that systemd cannot use */
export function unitFile({ app, file, command, user, shell, takenCode }: UnitInput): string {
  const [program = ''] = command;
  if (/["'\\]/.test(program))
    throw new UserError(
      `systemd cannot start ${program}, because of its quotes or backslashes; install Node elsewhere`,
    );
  const variables = [
    ...PUBLIC_VARIABLES.map((name) => [name, shell[name]]),
    ...Object.entries(SMALL_MALLOC),
    [UNIT_VARIABLE, unitName(app)],
  ];
  const ofSystem = (...lines: readonly string[]): readonly string[] => (user === undefined ? [] : lines);
  return [
    unitHeader(file),
    '[Unit]',
    `Description=Holdfast application ${app}`,
    ...ofSystem(
      'Wants=network-online.target',
      'After=network-online.target',
      `RequiresMountsFor=${quoted(dirname(file))}`,
    ),
    'StartLimitIntervalSec=0',
    '',
    '[Service]',
    'Type=exec',
    ...ofSystem(`User=${user ?? ''}`),
    ...variables.flatMap(([name, value]) =>
      value === undefined ? [] : [`Environment=${quoted(`${name ?? ''}=${value}`)}`],
    ),
    '# The colon keeps systemd from expanding variables.',
    `ExecStart=:${command.map(quoted).join(' ')}`,
    '# On SIGTERM the controller stops everything in order. If it is killed, as in an upgrade, the rest keeps running.',
    'KillMode=process',
    'TimeoutStopSec=15min',
    'Restart=on-failure',
    'RestartSec=2',
    '# This exit code means that another controller runs the application.',
    `RestartPreventExitStatus=${takenCode}`,
    '# Holdfast restarts a process that runs out of memory.',
    'OOMPolicy=continue',
    '',
    '[Install]',
    `WantedBy=${user === undefined ? 'default' : 'multi-user'}.target`,
    '',
  ].join('\n');
}

function quoted(word: string): string {
  if (/\p{Cc}/u.test(word))
    throw new UserError(`a systemd unit cannot contain the control character in ${printable(word)}`);
  return `"${word.replace(/["\\]/g, '\\$&').replaceAll('%', '%%')}"`;
}
