/** `holdfast install-service` writes a systemd unit, and prints the commands that enable it. */
import { listed, shellWord } from '@holdfast/base/text';
import { installUnit, serviceUnit, type InstalledUnit, type ServiceUnit } from '@holdfast/machine';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';

export interface InstallServiceOptions extends CommonOptions {
  readonly user?: boolean;
  readonly print?: boolean;
}

export async function installService(
  options: InstallServiceOptions,
  context: CommandContext,
): Promise<number> {
  const isUserUnit = options.user === true;
  const unit = await serviceUnit(targetOf(options, context), isUserUnit);
  if (options.print === true) {
    if (options.json === true) printJson(context, { unit: unit.name, text: unit.text });
    else context.stdout.write(unit.text);
    return 0;
  }
  const installed = await installUnit(unit);
  const { written, saved } = installed;
  const commands = nextCommands(unit, installed, isUserUnit);
  const kept =
    saved.length === 0
      ? ''
      : ` The values of ${listed(saved)} are saved in .holdfast, where only you can read them.`;
  if (options.json === true) printJson(context, { unit: unit.name, written, saved, commands });
  else
    print(
      context,
      `${written} written.${kept}\nTo start the application now and at every boot:\n  ${commands.join('\n  ')}`,
    );
  return 0;
}

function nextCommands(
  { name, path, setup }: ServiceUnit,
  { written, runsOutside }: InstalledUnit,
  isUserUnit: boolean,
): string[] {
  const systemctl = isUserUnit ? 'systemctl --user' : written === path ? 'systemctl' : 'sudo systemctl';
  return [
    ...(written === path ? [] : [`sudo install -m 644 ${shellWord(written)} ${path}`]),
    // Without lingering, a user's units run only while that user is logged in.
    ...(isUserUnit ? ['loginctl enable-linger'] : []),
    `${systemctl} daemon-reload`,
    ...(runsOutside ? [`holdfast down --app ${shellWord(setup.file)}`] : []),
    `${systemctl} enable --now ${name}`,
  ];
}
