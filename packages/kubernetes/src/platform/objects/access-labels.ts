/**
 * The labels that keep a service's pods from the database and the ledger. They are on the pods and not in the policies, so a release
 * that gives up its account does not cut off the previous one. Pure.
 */
import { hasDatabaseAccount, ledgerAccessOf, type Service } from '@holdfast/spec';

export const NO_DATABASE_LABEL = 'holdfast.dev/no-database';
export const NO_LEDGER_LABEL = 'holdfast.dev/no-ledger';

export function accessLabels(service: Service): Record<string, string> {
  return {
    ...(!hasDatabaseAccount(service) && { [NO_DATABASE_LABEL]: 'true' }),
    ...(ledgerAccessOf(service) === 'none' && { [NO_LEDGER_LABEL]: 'true' }),
  };
}
