/** The schema of `networkPolicy`. */
import * as z from 'zod';
import { group, listOf, namespaceName } from './schema-terms.ts';

export const networkPolicy = group('enabled, monitoringNamespaces', {
  enabled: z
    .boolean({ error: 'true or false' })
    .optional()
    .describe('Whether the App has NetworkPolicies; by default it does.'),
  monitoringNamespaces: listOf(namespaceName.describe('One namespace.'), '[monitoring]', 10)
    .optional()
    .describe('The namespaces whose pods may scrape metrics.'),
});
