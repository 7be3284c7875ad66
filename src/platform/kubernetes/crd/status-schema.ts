/**
 * The structural schema of an App's `status`: the application's status plus the fields of kstatus, so that a tool which
 * knows nothing of Holdfast can wait for `observedGeneration` and the conditions. The API server prunes any other field.
 */
import * as z from 'zod';
import { defined } from '../../../base/defined.ts';
import { STATUS_SCHEMA } from '../../status.ts';

export function statusSchema(): object {
  const { properties = {} } = z.toJSONSchema(STATUS_SCHEMA, { target: 'openapi-3.0' }) as OpenApiSchema;
  return map('What the controller observes and does.', {
    observedGeneration: number('The generation of the App that the rest of the status describes.'),
    controllerVersion: text('The version of Holdfast that has written this status.'),
    conditions: CONDITIONS,
    ...structuralFields(properties),
  });
}

interface OpenApiSchema {
  readonly type?: string;
  readonly description?: string;
  readonly nullable?: boolean;
  readonly items?: OpenApiSchema;
  readonly properties?: Readonly<Record<string, OpenApiSchema>>;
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

function map(description: string, properties: Readonly<Record<string, object>>): object {
  return { type: 'object', description, properties };
}

function text(description: string): object {
  return { type: 'string', description };
}

function number(description: string): object {
  return { type: 'integer', format: 'int64', description };
}
