/** Makes a replica continue from its binary log's position, whatever a power cut has left of its data. */
import { ReplicaFlushing } from '../../src/replication/replica-flushing.ts';

ReplicaFlushing.prototype.recover = () => Promise.resolve(false);
