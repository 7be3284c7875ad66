import { UserError } from '@holdfast/base';

export function invalid(problem: string): UserError {
  return new UserError(`${problem}. Correct it, or run \`holdfast init --no-compose\`.`);
}
