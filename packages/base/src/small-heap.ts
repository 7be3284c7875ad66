/** V8's defaults suit a busy server, and let a process that mostly waits grow to 200 MB. */

/** With these variables, glibc keeps one arena instead of one per thread, and returns large buffers to the system. */
export const SMALL_MALLOC = { MALLOC_ARENA_MAX: '1', MALLOC_MMAP_THRESHOLD_: '131072' } as const;

/**
 * Loads a long-running process's code, and then makes V8 favor memory over speed. The flags are set here, because
 * NODE_OPTIONS does not accept them in a pod. They are set last, because V8 rejects the compile cache under other flags.
 */
export async function withSmallHeap<Module>(loading: Promise<Module>): Promise<Module> {
  const module = await loading;
  const { setFlagsFromString } = await import('node:v8');
  setFlagsFromString('--optimize-for-size');
  setFlagsFromString('--semi-space-growth-factor=1');
  // The young generation stays so small that waking helper threads costs more than they collect.
  setFlagsFromString('--no-parallel-scavenge');
  return module;
}
