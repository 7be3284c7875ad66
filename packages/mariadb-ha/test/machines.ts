/**
 * Simulates a machine for each member, as network namespaces on one bridge whose links can be cut silently. It needs
 * root.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

/** The address range for network benchmarks (RFC 2544). */
const NETWORK = `198.19.${process.pid % 250}`;
/** The number of the machine that the test and its clients are on. */
const CLIENTS = 254;
/** Packets sent to this MAC address are lost. */
const NOBODY = '02:00:00:00:00:00';
const run = promisify(execFile);
const ip = async (command: string): Promise<void> => {
  await run('ip', command.split(' '));
};

const spaceOf = (machine: number | 'switch'): string => `hfdb${process.pid}-${machine}`;
const cardOf = (machine: number): string => `02:00:00:00:00:${machine.toString(16).padStart(2, '0')}`;

export class Machines implements AsyncDisposable {
  readonly #numbers: readonly number[];
  readonly #made: string[] = [];

  private constructor(count: number) {
    this.#numbers = Array.from({ length: count }, (_, index) => index + 1);
  }

  /** The machines are numbered from 1. */
  static async create(count: number): Promise<Machines> {
    const machines = new Machines(count);
    await machines.#connect().catch(async (error: unknown) => {
      await machines[Symbol.asyncDispose]();
      throw error;
    });
    return machines;
  }

  async #connect(): Promise<void> {
    const hub = spaceOf('switch');
    for (const space of [hub, ...this.#numbers.map(spaceOf)]) {
      await ip(`netns add ${space}`);
      this.#made.push(space);
      await ip(`-n ${space} link set lo up`);
    }
    await ip(`-n ${hub} link add switch up type bridge`);
    for (const machine of [...this.#numbers, CLIENTS]) {
      const [there, card] =
        machine === CLIENTS ? ['', `hfdb${process.pid}`] : [`-n ${spaceOf(machine)} `, 'eth0'];
      await ip(
        `${there}link add ${card} address ${cardOf(machine)} type veth peer name port${machine} netns ${hub}`,
      );
      await ip(`-n ${hub} link set port${machine} master switch up`);
      await ip(`${there}address add ${this.hostOf(machine)}/24 dev ${card}`);
      await ip(`${there}link set ${card} up`);
    }
  }

  hostOf(machine: number): string {
    return `${NETWORK}.${machine}`;
  }

  /** Returns the prefix that runs a command on this machine. */
  enter(machine: number): string[] {
    return ['nsenter', `--net=/run/netns/${spaceOf(machine)}`];
  }

  /** Disconnects the machine completely, or reconnects it. */
  async plug(machine: number, isPlugged: boolean): Promise<void> {
    await ip(`-n ${spaceOf('switch')} link set port${machine} ${isPlugged ? 'master switch' : 'nomaster'}`);
  }

  /** Like `plug`, but only between this machine and the other members. Clients still reach all of them. */
  async join(machine: number, isJoined: boolean): Promise<void> {
    const lead = (from: number, to: number): Promise<void> =>
      ip(
        `-n ${spaceOf(from)} neighbour replace ${this.hostOf(to)} lladdr ${isJoined ? cardOf(to) : NOBODY} dev eth0`,
      );
    const others = this.#numbers.filter((other) => other !== machine);
    await Promise.all(others.flatMap((other) => [lead(machine, other), lead(other, machine)]));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const space of this.#made) await ip(`netns delete ${space}`);
  }
}
