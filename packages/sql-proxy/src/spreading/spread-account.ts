/** What the spreading sessions of one account have in common. */
import { ReadLoad } from './read-load.ts';
import { ReplicaCatalog } from './replica-catalog.ts';
import { TransactionHabits } from './transaction-habits.ts';

export class SpreadAccount {
  readonly load = new ReadLoad();
  readonly habits = new TransactionHabits();
  readonly catalog: ReplicaCatalog;

  constructor(clock: () => number) {
    this.catalog = new ReplicaCatalog(clock);
  }
}
