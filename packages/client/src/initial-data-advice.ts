import type { App } from '@holdfast/spec';
import { initialDataOf } from '@holdfast/spec/parse';

/** Says what to run after an App was installed by a tool that cannot send the files of `database.initialData`. Pure. */
export function initialDataAdvice(app: App): string[] {
  if (initialDataOf(app).length === 0) return [];
  return [
    'the manifests do not contain database.initialData. After the first installation, no service starts until you run this beside holdfast.yaml: ' +
      'holdfast database import --initial-data --context NAME',
  ];
}
