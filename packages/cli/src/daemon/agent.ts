/** `holdfast agent` is the main process of a database pod. */
import type { DaemonContext } from '@holdfast/base';
import { ADDRESS_PATH } from '@holdfast/kubernetes/daemons';
import { runAgent } from '@holdfast/mariadb-ha/agent';

/** Runs until it is signalled, and returns the exit code. */
export function agent(context: DaemonContext): Promise<number> {
  return runAgent(context, {
    addressPath: ADDRESS_PATH,
    async joinConfigMap(name, self, { log, signal }) {
      const { podLease } = await import('../lazy/pod-lease.ts');
      const store = await podLease(name, { env: context.env, log, signal });
      void store.announce(self, signal);
      return { store, addressOf: (id) => (id === self.id ? self.address : store.addressOf(id)) };
    },
  });
}
