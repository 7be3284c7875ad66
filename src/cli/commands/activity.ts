/** Defines the `holdfast database` commands that show and end what the database does. */
import type { AddCommand } from '../command.ts';

export function addActivity(add: AddCommand): void {
  void add;
}
