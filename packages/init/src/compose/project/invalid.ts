import { UserError } from '../../../../base/src/errors.ts';

export function invalid(problem: string): UserError {
  return new UserError(`${problem}. Correct it, or run \`holdfast init --no-compose\`.`);
}
