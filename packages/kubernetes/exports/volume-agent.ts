/** The process that serves a volume's files to the backup pod. */
export { volumeAgent } from '../src/daemon/volume-agent.ts';
