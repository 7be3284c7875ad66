/** The schema of Kubernetes resource requests and limits. */
import { cpuAmount, group, sizeWithin } from './schema-terms.ts';

export const resources = group('cpu, memory, limits', {
  cpu: cpuAmount('1m', '256').optional().describe('The CPU request, in cores or millicores.'),
  memory: sizeWithin('8Mi', '1024Gi', '256Mi')
    .optional()
    .describe('The memory request, which is also the limit unless `limits` has one.'),
  limits: group('cpu, memory', {
    cpu: cpuAmount('1m', '256').optional().describe('The CPU limit, by default none.'),
    memory: sizeWithin('8Mi', '1024Gi', '256Mi').optional().describe('The memory limit.'),
  })
    .optional()
    .describe('The limits, which must not be below the requests.'),
});
