/**
 * Makes members behave as in the first release with replication: the member that the lease names continues with
 * whatever its volume holds.
 */
import { CandidateRole } from '../../src/replication/candidate-role.ts';

// The original is called with its own `this` below.
// oxlint-disable-next-line unbound-method -- the original is kept because it is replaced
const { decide } = CandidateRole.prototype;

export function believeOwnVolume(): void {
  CandidateRole.prototype.decide = function (lease, members) {
    const { primary, standby } = lease;
    if (primary === null) return decide.call(this, lease, members);
    const successor = members.find(({ id }) => id === standby?.id);
    if (typeof successor?.data?.position === 'string') return { kind: 'promote', id: successor.id };
    const isEmpty = members.some(({ id, data }) => id === primary && data?.hasData === false);
    return { kind: isEmpty ? 'begin' : 'promote', id: primary };
  };
}
