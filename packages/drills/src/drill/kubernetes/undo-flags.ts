import type { Target } from '@holdfast/client';

/** Returns the flags with which an undo command finds the same application. */
export function undoFlags({ app, context, namespace, values = [] }: Target): string[] {
  const given = Object.entries({ '--app': app, '--context': context, '--namespace': namespace });
  return [
    ...given.flatMap(([name, value]) => (value === undefined ? [] : [name, value])),
    ...values.flatMap((file) => ['--values', file]),
  ];
}
