/**
 * The hand-over of sessions on a machine. It asks instances for their state, tells them tables, and moves slots.
 * When two tables are made at the same time, the epoch in the stored files decides which one counts.
 */
import { defined } from '../../base/defined.ts';
import { OperationError } from '../../base/errors.ts';
import { isCopied, type CopiedTable } from '../../routing/hand-over/copied-table.ts';
import { tableOfNobody } from '../../routing/hand-over/after-hand-over.ts';
import type { HandOver } from '../../routing/hand-over/next-change.ts';
import { SessionWatch, type Listened } from '../../routing/hand-over/session-watch.ts';
import type { Member } from '../../protocol/told-table.ts';
import { HandOverWork, type StoreTable } from '../hand-over-work.ts';
import { leavingMembers } from '../leaving-members.ts';
import type { HandOverActivity, InstanceObservation } from '../observation.ts';
import { starvedMs } from './processor-wait.ts';
import { sessionToken } from './session-token.ts';
import type { MachineRouter } from './machine-router.ts';
import type { ProcessRecord } from './process-record.ts';
import type { ProcessTable } from './process-table.ts';
import type { StateFolder } from './state-folder.ts';
import type { TableFiles } from './table-files.ts';

export interface SessionParts {
  readonly table: ProcessTable;
  readonly tables: TableFiles;
  readonly router: MachineRouter;
  readonly state: StateFolder;
}

export class MachineSessions {
  readonly #parts: SessionParts;
  readonly #watch = new SessionWatch();
  readonly #work: HandOverWork;
  /** By service. Each step of a hand-over needs the token, so it is read only once. */
  readonly #tokens = new Map<string, string>();

  constructor(parts: SessionParts) {
    this.#parts = parts;
    this.#work = new HandOverWork({
      token: (service) => this.#token(service),
      urls: (service) =>
        this.#records().flatMap((record) => (record.service === service ? addresses(record).url : [])),
      follow: (table) => parts.router.follow(table),
    });
  }

  /** Adds to each instance what it says of its sessions. */
  async observe(instances: readonly InstanceObservation[]): Promise<InstanceObservation[]> {
    const listened = await Promise.all(this.#records().map((record) => this.#listened(record)));
    const heard = await this.#watch.listen(listened);
    const seen = instances.map((instance) => {
      const about = instance.state === 'dead' ? undefined : heard.get(instance.id);
      const record = this.#parts.table.get(instance.id);
      if (about === undefined || record === undefined) return instance;
      const { isRefused: _, ...session } = about;
      const { answer } = session;
      const member = answer && { ...addresses(record), incarnation: answer.incarnation };
      return { ...instance, session: { ...session, ...defined({ member }) } };
    });
    for (const table of Object.values(this.#parts.tables.all()))
      if (isCopied(table)) this.#work.giveWay(table.service, leavingMembers(table, seen));
    return seen;
  }

  activity(): Record<string, HandOverActivity> {
    const services = Object.keys(this.#parts.tables.all());
    return Object.fromEntries(services.map((service) => [service, this.#work.activity(service)]));
  }

  /** Tells an instance the table in force. @throws OperationError when it does not take it */
  async tell(service: string, id: string): Promise<void> {
    const table = this.#parts.tables.get(service);
    const record = this.#parts.table.get(id);
    if (isCopied(table) && record !== undefined) await this.#work.tell(table, addresses(record).url);
  }

  /** Puts a table in force that needs no hand-over. */
  async publish(table: CopiedTable, reason: string): Promise<void> {
    const { tables } = this.#parts;
    this.#work.interrupt(table.service);
    try {
      const told = await this.#work.publish(table, this.#store(reason));
      await told();
    } catch (error) {
      const inForce = tables.get(table.service);
      // A table that a hand-over has made outdated is no failure. A failure would delay the next table, and users may wait for it.
      if (inForce === table || table.epoch > (inForce?.epoch ?? 0)) throw error;
    }
  }

  /** @throws OperationError when nothing was handed over. The next table opens the slots that were frozen for it. */
  async handOver(order: HandOver): Promise<void> {
    const { service, epoch, reason } = order;
    const inForce = this.#parts.tables.get(service);
    if (!isCopied(inForce) || inForce.epoch !== epoch - 1)
      throw new OperationError(`the owner table of ${service} has changed meanwhile`);
    await this.#work.handOver(order, inForce, this.#store(reason));
  }

  #store(reason: string): StoreTable {
    return ({ table, told }) => this.#parts.tables.publish(table, reason, told.changes);
  }

  /** Tells the instances that the application ends, so that they do not wait for another instance to take their sessions. */
  async release(): Promise<void> {
    const tables = Object.values(this.#parts.tables.all()).filter(isCopied);
    const owned = tables.filter(({ members }) => members.length > 0);
    // If this fails, an instance ends later, when its `stop` time is over.
    const released = owned.map((table) => this.publish(tableOfNobody(table), 'the application ends'));
    await Promise.allSettled(released);
  }

  /** The running instances that hand sessions over. Database processes have a second port too, but no service. */
  #records(): ProcessRecord[] {
    return this.#parts.table
      .all()
      .filter(
        ({ service, sessionPort, exitedAt }) =>
          service !== undefined && sessionPort !== undefined && exitedAt === undefined,
      );
  }

  async #listened(record: ProcessRecord): Promise<Listened> {
    const { id, url } = addresses(record);
    const { mark: life, service = '', identity } = record;
    const newest = (): number => this.#parts.tables.get(service)?.epoch ?? 0;
    const starved = identity === undefined ? 0 : starvedMs(identity.pid);
    return { id, life, url, token: await this.#token(service), newest, starved };
  }

  async #token(service: string): Promise<string> {
    const known = this.#tokens.get(service);
    if (known !== undefined) return known;
    const token = await sessionToken(this.#parts.state, service);
    this.#tokens.set(service, token);
    return token;
  }
}

function addresses({ id, host, port, sessionPort }: ProcessRecord): Omit<Member, 'incarnation'> {
  return { id, url: `http://${host}:${sessionPort ?? 0}`, http: `http://${host}:${port}` };
}
