/** The content of a `state/` object. Pure. */
import * as z from 'zod';

/** What an installation needs besides its data. It is always encrypted. */
export const stateSchema = z.object({
  /** The seed of the installation's age key. */
  key: z.string(),
  /** The services' generated values, by `SERVICE.VARIABLE`. */
  generated: z.record(z.string(), z.string()),
  ledgerKey: z.string().optional(),
  /** The ledger's last checkpoints, by log. */
  checkpoints: z.record(z.string(), z.string()),
  /** The text of holdfast.yaml. */
  file: z.string().optional(),
  /** A machine's settings.json, with the active spec. */
  settings: z.string().optional(),
});
export type ApplicationState = z.infer<typeof stateSchema>;
