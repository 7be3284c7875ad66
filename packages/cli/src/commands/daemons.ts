/** Defines the long-running processes that `up` or a cluster starts. They are left out of `--help`. */
import { withSmallHeap } from '@holdfast/base/processes';
import type { AddCommand, CommonOptions } from '../command.ts';

interface ControllerOptions extends CommonOptions {
  readonly cluster?: boolean;
}

export function addDaemons(addCommand: AddCommand): void {
  const add: AddCommand = (usage, about, action) => addCommand(usage, about, action, { hidden: true });
  add<ControllerOptions>('controller', 'run the controller without a terminal', async (c, o) =>
    o.cluster === true
      ? (await withSmallHeap(import('@holdfast/kubernetes/operator'))).clusterController(c)
      : (await withSmallHeap(import('@holdfast/machine/controller'))).controller(o.app, c),
  ).option('--cluster', 'run as the Kubernetes operator, in a pod');
  add(
    'watchdog <version>',
    'replace the controller if it hangs, on a machine',
    async (c, o, [version = '']) =>
      (await import('@holdfast/machine/controller')).examineController(o.app, version, c),
  );
  add('router', 'run a router, in its pod', async (c) =>
    (await withSmallHeap(import('@holdfast/kubernetes/router'))).router(c),
  );
  add('agent', 'run and supervise a database server', async (c) =>
    (await withSmallHeap(import('../daemon/agent.ts'))).agent(c),
  );
  add('sql-proxy', "keep the services' database connections open, on a machine", async (c) =>
    (await withSmallHeap(import('@holdfast/machine/sql-proxy'))).sqlProxy(c),
  );
  add('drain', "delay a pod's shutdown until its users have left, as a sidecar", async (c) =>
    (await withSmallHeap(import('@holdfast/kubernetes/sidecar'))).drain(c),
  );
  add('sidecar', "keep a pod's database connections open, and drain it if it is stateful", async (c) =>
    (await withSmallHeap(import('@holdfast/kubernetes/sidecar'))).sidecar(c),
  );
  add('load', 'run the virtual users of capacity and drill, in a pod', async (c) =>
    (await import('@holdfast/drills/load')).load(c),
  );
}
