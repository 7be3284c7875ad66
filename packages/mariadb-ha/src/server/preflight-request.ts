/** What the controller tells a preflight Job. */
import * as z from 'zod';
import { settingsSchema } from '../settings/settings-file.ts';

/** With this environment variable, `holdfast agent` runs the check instead of a server. It holds the request as JSON. */
export const PREFLIGHT_VARIABLE = 'HOLDFAST_PREFLIGHT';

export const preflightSchema = z.object({
  settings: settingsSchema,
  memory: z.number(),
  volumeSize: z.number(),
  upgradeTo: z.string().optional(),
  /** The address of each running server's agent, by the server's name. */
  agents: z.record(z.string(), z.string()),
});

export type PreflightRequest = z.infer<typeof preflightSchema>;
