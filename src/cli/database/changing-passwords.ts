/** The steps by which a running database gets other passwords, which each platform carries out. */
import { OperationError } from '../../base/errors.ts';
import { sleep } from '../../base/sleep.ts';

/** Each step resolves when every server knows of it. A change that was broken off is gone on with. */
export interface ChangingPasswords {
  /** Others hold as well. */
  begin(): Promise<void>;
  /** Services that start get the others. */
  use(): Promise<void>;
  /** Those from before hold no more. */
  end(): Promise<void>;
}

/** @param late who has not done a step yet; asked every `pace` ms. @throws OperationError when somebody is still late at `limit` */
export async function untilFollowed(
  late: () => Promise<string[]>,
  limit: AbortSignal,
  pace: number,
): Promise<void> {
  for (let left = await late(); left.length > 0; left = await late()) {
    if (limit.aborted)
      throw new OperationError(
        `${left.join(', ')} does not know the new passwords in time. Those from before hold; say it again: holdfast database rotate`,
      );
    await sleep(pace);
  }
}
