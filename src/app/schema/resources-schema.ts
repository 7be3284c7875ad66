/** The schema of Kubernetes resource requests. */
import { cpuAmount, group, sizeWithin } from './schema-terms.ts';

export const resources = group('cpu, memory', {
  cpu: cpuAmount('1m', '256').optional().describe('The CPU request, in cores or millicores.'),
  memory: sizeWithin('8Mi', '1024Gi', '256Mi').optional().describe('The memory request and limit.'),
});
