/** The lines of JSON that a command exchanges with `holdfast backup operation` in the backup pod. */
import type { OperationName, RequestOf } from './operations.ts';

export interface OperationCall {
  readonly name: OperationName;
  readonly request: RequestOf<OperationName>;
}

/** Exactly one message is a result or an error. */
export type OperationMessage =
  | { readonly progress: string }
  | { readonly warning: string }
  | { readonly result: unknown }
  | { readonly error: string; readonly isUserError: boolean };
