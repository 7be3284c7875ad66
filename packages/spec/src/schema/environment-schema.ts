/** The schema of `environments`, which only the command line reads. */
import { filePath, group, label, listOf, mapOf, namespaceName, text } from './schema-terms.ts';

const environment = group('context, namespace, registry, values', {
  context: text('the name of a kubeconfig context', { pattern: /\S/, longest: 500 }).describe(
    "The cluster's kubeconfig context, or . for the current one.",
  ),
  namespace: namespaceName.optional().describe("The namespace, by default the context's own."),
  registry: text('a registry and a path, such as registry.example/shop', {
    pattern: /^[A-Za-z0-9][A-Za-z0-9._:/-]*$/,
    longest: 200,
  })
    .optional()
    .describe('Where `deploy` pushes the images that it builds.'),
  values: listOf(
    filePath.describe('One file, relative to the folder of holdfast.yaml.'),
    '[production.yaml]',
    10,
  )
    .optional()
    .describe('The files that are merged over this one, in order.'),
}).describe('One place that the application is deployed to.');

export const environments = mapOf(label, environment, {
  error: 'a map such as production: { context: prod, namespace: shop }',
  most: 50,
});
