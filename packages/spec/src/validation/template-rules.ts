/** Checks that each `variable` and `template` names a variable that the service has on both platforms. Pure. */
import { nearestName } from '@holdfast/base/text';
import { hasSeveralServers } from '@holdfast/mariadb/options';
import { otherUrlVariables } from '../databases.ts';
import { DATABASE_PARTS, getsDatabaseParts } from '../database-variables.ts';
import type { App, Service } from '../model.ts';
import { hasDatabaseAccount, ledgerAccessOf } from '../service-access.ts';
import {
  addressedServices,
  addressVariableNames,
  layoutVariables,
  templatesOf,
  variablesIn,
} from '../service-variables.ts';
import type { RuleFinding } from './rule-findings.ts';

export function templateFindings(app: App, service: Service): RuleFinding[] {
  return [
    ...unknownVariables(app, service),
    ...sharedTemplates(app, service),
    ...clashingAddresses(app, service),
  ];
}

function layoutNames(service: Service): string[] {
  return Object.keys(layoutVariables(service, { files: '', volume: () => '', port: () => 0 }));
}

function holdfastVariables(app: App, service: Service): string[] {
  const { ledger, services } = app;
  const database =
    hasDatabaseAccount(service) && service.databaseVariables !== 'none' ? app.database : undefined;
  return [
    ...(service.isWorker ? [] : ['HOST', 'PORT']),
    'INSTANCE',
    'ROUTER_URL',
    ...(database === undefined
      ? []
      : ['DATABASE_URL', ...(getsDatabaseParts(service) ? DATABASE_PARTS : [])]),
    ...otherUrlVariables(service).map(([variable]) => variable),
    ...(hasSeveralServers(database) ? ['DATABASE_READ_URL'] : []),
    ...(ledger === undefined || ledgerAccessOf(service) === 'none' ? [] : ['LEDGER_URL']),
    ...layoutNames(service),
    ...services.flatMap(addressVariableNames),
  ];
}

function unknownVariables(app: App, service: Service): RuleFinding[] {
  const templates = new Map(templatesOf(service));
  if (templates.size === 0) return [];
  const known = [...holdfastVariables(app, service), ...Object.keys(service.env)].filter(
    (name) => !templates.has(name),
  );
  const expected = `one of ${known.join(', ')}`;
  const explain = (used: string): string => {
    if (templates.has(used)) return `${used} is itself made from other variables; use those instead`;
    const nearest = nearestName(used, known);
    return `${service.name} has no variable ${used}; ${nearest === undefined ? `expected ${expected}` : `did you mean "${nearest}"?`}`;
  };
  return [...templates].flatMap(([name, template]) =>
    variablesIn(template)
      .filter((used) => !known.includes(used))
      .map((used): RuleFinding => ({
        path: ['services', service.name, 'env', name],
        part: 'value',
        message: explain(used),
        expected,
      })),
  );
}

/** A template would have another value in each service, such as that service's own password. */
function sharedTemplates({ services }: App, service: Service): RuleFinding[] {
  return Object.entries(service.env).flatMap(([name, source]): RuleFinding[] => {
    if (source.kind !== 'service') return [];
    if (services.find((other) => other.name === source.service)?.env[source.key]?.kind !== 'template')
      return [];
    const message = `${source.key} of ${source.service} is made from that service's own variables; repeat its definition here`;
    return [
      {
        path: ['services', service.name, 'env', name],
        part: 'value',
        message,
        expected: 'a variable or a template',
      },
    ];
  });
}

/** Names with hyphens can add up to the same variable, and a service called `session` to one of the session library's. */
function clashingAddresses(app: App, service: Service): RuleFinding[] {
  const names = [...layoutNames(service), ...addressedServices(app, service).flatMap(addressVariableNames)];
  const others = [
    ...Object.keys(service.env),
    ...(service.stateful === undefined ? [] : ['HOLDFAST_SESSION_PORT']),
  ];
  const twice = names.find((name, index) => names.indexOf(name) !== index || others.includes(name));
  if (twice === undefined) return [];
  const message = `its variable ${twice} would have two meanings; rename the variable, service, port or volume`;
  return [{ path: ['services', service.name], part: 'key', message, expected: 'other names' }];
}
