import type { ProcessTable } from './process-table.ts';
import type { StateFolder } from '../state/state-folder.ts';

/** The dependencies of the classes that supervise the database and the ledger on a machine. */
export interface SupervisorDependencies {
  readonly table: ProcessTable;
  readonly state: StateFolder;
  /** The search path for programs, in the format of PATH. */
  readonly searchPath: string;
  /** Returns whether polls that only feed the status may slow down. */
  readonly isResting?: () => boolean;
}
