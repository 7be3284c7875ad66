/** How to reach one member of a database with several servers. */
import * as z from 'zod';

export const memberSchema = z.object({
  id: z.string().regex(/^[a-z0-9-]+$/),
  host: z.string(),
  /** The ports of the member's server and of its agent. */
  port: z.int(),
  agentPort: z.int(),
  /** On a machine, the file with the server's process identity, from which other members see that it has exited. */
  identity: z.string().optional(),
  /** On Galera, the ports for group communication and for IST. */
  group: z.object({ groupPort: z.int(), transferPort: z.int() }).optional(),
});

export type MemberSettings = z.infer<typeof memberSchema>;
