/** The content of a `state/` object. Pure. */
import * as z from 'zod';

/** The user's own secrets, by name and key. The values are in base64. */
const userSecrets = z.record(z.string(), z.record(z.string(), z.string()));
export type UserSecrets = z.infer<typeof userSecrets>;

/** Where `migrations.run` last ended: at a sequence number on a machine, and at a time in ms on a cluster. */
const commandEnd = z.union([z.object({ sequence: z.number() }), z.object({ time: z.number() })]);
export type CommandEnd = z.infer<typeof commandEnd>;

/** The end of a migration command that is still running. */
export const NOT_ENDED = Number.MAX_SAFE_INTEGER;

/** What an installation needs besides its data. It is always encrypted. */
export const stateSchema = z.object({
  /** The seed of the installation's age key. */
  key: z.string(),
  /** The seeds of its earlier keys. */
  formerKeys: z.array(z.string()).optional(),
  secrets: userSecrets.optional(),
  migrated: commandEnd.optional(),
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
