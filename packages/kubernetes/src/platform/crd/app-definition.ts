/** The CustomResourceDefinition of App, whose spec is `holdfast.yaml`. */
import * as z from 'zod';
import { defined } from '@holdfast/base';
import { STATUS_SCHEMA } from '@holdfast/engine/status';
import { appJsonSchema } from '@holdfast/spec/schema';
import { NAME_RULE, SPEC_RULES } from './spec-rules.ts';
import { structuralSchema, type FileSchema } from './structural-schema.ts';

export const APP_GROUP = 'holdfast.dev';
export const APP_VERSION = 'v1alpha1';

interface OpenApiSchema {
  readonly type?: string;
  readonly description?: string;
  readonly nullable?: boolean;
  readonly items?: OpenApiSchema;
  readonly properties?: Readonly<Record<string, OpenApiSchema>>;
}

/** The schema of metav1.Condition, with the same limits as in Kubernetes. */
const CONDITIONS = {
  type: 'array',
  description: 'Ready, Reconciling and Stalled as kstatus defines them, and further conditions.',
  'x-kubernetes-list-type': 'map',
  'x-kubernetes-list-map-keys': ['type'],
  items: {
    ...map('One condition.', {
      type: { ...text('Which condition this is.'), maxLength: 316 },
      status: { ...text('Whether it holds.'), enum: ['True', 'False', 'Unknown'] },
      observedGeneration: { ...number('The generation that this condition describes.'), minimum: 0 },
      lastTransitionTime: { ...text('When the status last changed.'), format: 'date-time' },
      reason: {
        ...text('Why, in one word.'),
        minLength: 1,
        maxLength: 1024,
        pattern: '^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$',
      },
      message: { ...text('What happened, and what to do.'), maxLength: 32_768 },
    }),
    required: ['type', 'status', 'lastTransitionTime', 'reason', 'message'],
  },
};

/** Returns the CustomResourceDefinition (apiextensions.k8s.io/v1) of apps.holdfast.dev. */
export function appCustomResourceDefinition(): object {
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `apps.${APP_GROUP}` },
    spec: {
      group: APP_GROUP,
      names: { kind: 'App', listKind: 'AppList', plural: 'apps', singular: 'app', categories: ['all'] },
      scope: 'Namespaced',
      versions: [
        {
          name: APP_VERSION,
          served: true,
          storage: true,
          subresources: { status: {} },
          additionalPrinterColumns: COLUMNS,
          schema: { openAPIV3Schema: appSchema() },
        },
      ],
    },
  };
}

const COLUMNS = [
  { name: 'Ready', type: 'string', jsonPath: '.status.conditions[?(@.type=="Ready")].status' },
  { name: 'Status', type: 'string', jsonPath: '.status.state' },
  { name: 'URL', type: 'string', jsonPath: '.status.url' },
  { name: 'Age', type: 'date', jsonPath: '.metadata.creationTimestamp' },
  {
    name: 'Message',
    type: 'string',
    jsonPath: '.status.conditions[?(@.type=="Ready")].message',
    priority: 1,
  },
];

function appSchema(): object {
  return {
    type: 'object',
    description: 'An application that Holdfast runs on this cluster.',
    required: ['spec'],
    properties: {
      apiVersion: { type: 'string', description: 'The version of this schema.' },
      kind: { type: 'string', description: 'App.' },
      metadata: { type: 'object' },
      spec: specSchema(),
      // Without this default, tools would treat an App that has no status yet as fully reconciled.
      status: { ...statusSchema(), default: { observedGeneration: 0 } },
    },
    'x-kubernetes-validations': [NAME_RULE],
  };
}

/** Returns the JSON Schema (draft-07) of a file that can run on a cluster. */
export function clusterFileSchema(): FileSchema {
  const schema = appJsonSchema() as FileSchema;
  const { services } = schema.properties ?? {};
  if (services === undefined || typeof services.additionalProperties !== 'object')
    throw new TypeError('the schema of the file has no map of services');
  const { anyOf: _runOrImage, ...service } = services.additionalProperties;
  const { build: _build, ...properties } = service.properties ?? {};
  const withImage = { ...service, properties, required: [...(service.required ?? []), 'image'] };
  return {
    ...schema,
    properties: { ...schema.properties, services: { ...services, additionalProperties: withImage } },
  };
}

/** The structural schema of an App's `spec`. It is that of the file, except that every service needs an image and has no `build`. */
export function specSchema(): object {
  return structuralSchema(clusterFileSchema(), SPEC_RULES);
}

/**
 * The structural schema of an App's `status`: the application's status plus the fields of kstatus, so that a tool which
 * knows nothing of Holdfast can wait for `observedGeneration` and the conditions. The API server prunes any other field.
 */
function statusSchema(): object {
  const { properties = {} } = z.toJSONSchema(STATUS_SCHEMA, { target: 'openapi-3.0' }) as OpenApiSchema;
  return map('What the controller observes and does.', {
    observedGeneration: number('The generation of the App that the rest of the status describes.'),
    observedRecreate: text('The annotation holdfast.dev/recreate that the rest of the status describes.'),
    controllerVersion: text('The version of Holdfast that has written this status.'),
    conditions: CONDITIONS,
    stalledBecause: text(
      'The message of Stalled with the output that it leaves out, which may have values from rows.',
    ),
    ...structuralFields(properties),
  });
}

/** Keeps types only. Required fields and enums are left out, so that a controller of another version can still write. */
function structural({ type, description, nullable, items, properties }: OpenApiSchema): object {
  return {
    ...defined({ type, format: type === 'integer' ? 'int64' : undefined, description, nullable }),
    ...(items && { items: structural(items), 'x-kubernetes-list-type': 'atomic' }),
    ...(properties && { properties: structuralFields(properties) }),
  };
}

function structuralFields(properties: Readonly<Record<string, OpenApiSchema>>): Record<string, object> {
  return Object.fromEntries(Object.entries(properties).map(([key, field]) => [key, structural(field)]));
}

function map(description: string, properties: Readonly<Record<string, object>>): object {
  return { type: 'object', description, properties };
}

function text(description: string): object {
  return { type: 'string', description };
}

function number(description: string): object {
  return { type: 'integer', format: 'int64', description };
}
