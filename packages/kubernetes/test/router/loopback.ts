/** Addresses for this test's routers, pods and nodes, which differ from those of concurrent tests. */

/** Returns the `n`th address (1 to 254) in this process's own part of the loopback network. */
export function loopback(n: number): string {
  return `127.${1 + ((process.pid >> 8) % 250)}.${process.pid & 0xff}.${n}`;
}
