/** The keys that place a pod and give it an identity. The App has them as defaults, and a service or the database as overrides. */
import * as z from 'zod';
import {
  annotations,
  group,
  kubernetesMap,
  listOf,
  mapOf,
  objectName,
  qualifiedName,
  text,
  wholeNumber,
} from './schema-terms.ts';

const labelValue = text(
  'a label value: at most 63 letters, digits, -, _ and ., in quotes if it is a number or true',
  {
    pattern: /^([A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?)?$/,
    longest: 63,
  },
).describe('The value of one label.');

/** Holdfast selects its pods by these labels, and keeps their state in these annotations. */
const OWN_KEY = /^(holdfast\.dev\/|app\.kubernetes\.io\/(name|part-of|managed-by)$)/;
const NOT_OWN_KEY =
  'keys other than holdfast.dev/* and app.kubernetes.io/name, part-of and managed-by, which Holdfast sets';

function hasNoOwnKey(map: object): boolean {
  return !Object.keys(map).some((key) => OWN_KEY.test(key));
}

const labels = mapOf(qualifiedName('a label'), labelValue, { error: 'a map from keys to texts', most: 50 });

const toleration = group('key, operator, value, effect, tolerationSeconds', {
  key: qualifiedName('a taint').optional().describe("The taint's key."),
  operator: z
    .enum(['Equal', 'Exists'], { error: 'Equal or Exists' })
    .optional()
    .describe('Whether the value must be equal (the default), or the key only exist.'),
  value: labelValue.optional().describe("The taint's value."),
  effect: z
    .enum(['NoSchedule', 'PreferNoSchedule', 'NoExecute'], {
      error: 'NoSchedule, PreferNoSchedule or NoExecute',
    })
    .optional()
    .describe("The taint's effect, by default any."),
  tolerationSeconds: wholeNumber(0, 2_000_000_000, 'seconds')
    .optional()
    .describe('How long a NoExecute taint is tolerated.'),
}).describe('One Kubernetes toleration.');

export const placementShape = {
  nodeSelector: labels.optional().describe('The labels that a Kubernetes node must have.'),
  tolerations: listOf(toleration, '[{ key: dedicated, operator: Exists }]', 20)
    .optional()
    .describe('The taints that the pods tolerate.'),
  affinity: kubernetesMap('a map with nodeAffinity, podAffinity or podAntiAffinity')
    .optional()
    .describe("The pods' affinity, as in a Kubernetes pod."),
  priorityClassName: objectName('the name of a priority class')
    .optional()
    .describe("The pods' PriorityClass."),
  podAnnotations: annotations
    .refine(hasNoOwnKey, { error: NOT_OWN_KEY })
    .optional()
    .describe('Further annotations of the pods.'),
  podLabels: labels
    .refine(hasNoOwnKey, { error: NOT_OWN_KEY })
    .optional()
    .describe('Further labels of the pods.'),
  serviceAccount: objectName('the name of a service account')
    .optional()
    .describe('An existing ServiceAccount for the pods, whose token they get.'),
};

export type PlacementInFile = z.output<z.ZodObject<typeof placementShape>>;
