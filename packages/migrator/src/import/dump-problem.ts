import { UserError } from '@holdfast/base';

/** Something is wrong with the dump. The import adds the file's name to the message. */
export class DumpProblem extends UserError {
  /** The 1-based line in the uncompressed dump. */
  readonly line: number | undefined;

  constructor(message: string, line?: number) {
    super(message);
    this.line = line;
  }
}
