import { OperationError } from '../base/errors.ts';

/** Thrown when the user has ended it. */
export class Interrupted extends OperationError {
  constructor() {
    super('ended by a signal before there was an answer');
  }
}
