/** Puts a process into a cgroup of its own with a CPU quota, which stands for its node. It needs root. */
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** A short period keeps a throttled server's pauses short, as on a slower node. In µs. */
const PERIOD = 10_000;
const VERSION_1 = '/sys/fs/cgroup/cpu';

export function limitCpu(pid: number, cores: number): Disposable {
  const isVersion1 = existsSync(join(VERSION_1, 'cpu.cfs_quota_us'));
  const root = isVersion1 ? VERSION_1 : '/sys/fs/cgroup';
  const group = join(root, `holdfast-bench-${pid}`);
  const quota = Math.round(cores * PERIOD);
  mkdirSync(group);
  const settings = isVersion1
    ? { 'cpu.cfs_period_us': PERIOD, 'cpu.cfs_quota_us': quota }
    : { 'cpu.max': `${quota} ${PERIOD}` };
  for (const [name, value] of Object.entries({ ...settings, 'cgroup.procs': pid }))
    writeFileSync(join(group, name), String(value));
  return {
    [Symbol.dispose]: () => {
      for (const left of readFileSync(join(group, 'cgroup.procs'), 'utf8').split('\n').filter(Boolean))
        writeFileSync(join(root, 'cgroup.procs'), left);
      rmdirSync(group);
    },
  };
}
