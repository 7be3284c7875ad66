import { OperationError } from '@holdfast/base';

/** Thrown when the user interrupts a load test. */
export class Interrupted extends OperationError {
  constructor() {
    super('interrupted before there was a result');
  }
}
