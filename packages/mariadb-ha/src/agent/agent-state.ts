/** The response of the agent's `/state` endpoint. */
import * as z from 'zod';
import { stampSchema } from '../server/data-stamp.ts';

export const agentStateSchema = z.object({
  state: z.enum(['starting', 'ready', 'unready', 'failing', 'stopping']),
  /** How many times this agent has started MariaDB. */
  starts: z.int(),
  /** The accounts of the running server. It is absent until the server has responded. */
  accounts: z.object({ names: z.array(z.string()), digest: z.string() }).optional(),
  /** The volume's sizes, in bytes. */
  volume: z.object({ size: z.number(), free: z.number(), used: z.number().default(0) }).optional(),
  version: z.string().optional(),
  /** A digest of the dynamic settings that were last tried on the running server. */
  settings: z.string().optional(),
  /** During maintenance: the hold of the scheduled events, once none runs. */
  eventHold: z.string().optional(),
  /** For a single server: the stamp to store as the record, and the reason why the server must not use its data. */
  stamp: stampSchema.optional(),
  mismatch: z.string().optional(),
  /** The databases that could not be created, or that the file no longer names, one sentence each. */
  databaseWarnings: z.array(z.string()).readonly().optional(),
  /** What is wrong and how to fix it. */
  problem: z.string().optional(),
});

/**
 * `failing` means that MariaDB exited unexpectedly and restarts after a backoff. `unready` means that it has stopped
 * responding.
 */
export type AgentState = z.infer<typeof agentStateSchema>;
