/**
 * Measures what ten times the services or instances cost without running them, and how soon a file past their limits is
 * refused.
 */
import {
  BATCH_LIMITS,
  nextChange,
  tableAfterHandoff,
  type Participant,
  type ReplicatedTable,
} from '@holdfast/router/handoff';
import type { HandoffChange } from '@holdfast/router/testing';
import { MAX_MAP_ENTRIES } from '@holdfast/spec/testing';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import type { Bench } from './bench.ts';
import { median, spread, type Measurement } from './measurement.ts';

const RUNS = 3;
const MOST_INSTANCES = 100;
const DRY_RUN = ['up', '--dry-run'];
const EXIT_REFUSED = 2;

export const size: Bench = {
  title: 'ten times the services and instances, and files past the limits',
  async run() {
    const found: Measurement[] = [];
    for (const services of [10, 100])
      for (const command of [DRY_RUN, ['render']])
        found.push(await timed(`size.${services}-services.${command[0]}`, file(services, 2), command, 0));
    return [
      ...found,
      await timed('size.too-many-services', file(MAX_MAP_ENTRIES + 1, 2), DRY_RUN, EXIT_REFUSED),
      await timed('size.too-many-instances', file(1, MOST_INSTANCES + 1), DRY_RUN, EXIT_REFUSED),
      ...[10, MOST_INSTANCES].map(lastInstance),
    ];
  },
};

function file(services: number, instances: number): string {
  const names = Array.from({ length: services }, (_, n) => `s${n}`);
  const service = `{ run: node main.js, image: example/web:1, instances: { min: ${instances} } }`;
  const lines = (line: (name: string) => string): string => names.map((name) => `  ${line(name)}\n`).join('');
  // The routes have the same limit, and would be refused as well.
  const routes = services > MAX_MAP_ENTRIES ? '  /: s0\n' : lines((name) => `/${name}: ${name}`);
  return `name: shop\nservices:\n${lines((name) => `${name}: ${service}`)}routes:\n${routes}`;
}

/** @throws when the command has another exit code */
async function timed(
  name: string,
  yaml: string,
  command: readonly string[],
  code: number,
): Promise<Measurement> {
  await using app = await AppFolder.create(yaml, { files: { 'main.js': '' } });
  const seconds: number[] = [];
  let refusal = '';
  for (let run = 0; run < RUNS; run += 1) {
    const began = performance.now();
    const result = await app.run(command);
    seconds.push((performance.now() - began) / 1000);
    if (result.code !== code) throw new Error(`${name} ended with ${result.code}: ${result.stderr}`);
    if (code !== 0) refusal = `; ${result.stderr.trim().replaceAll(/\s+/g, ' ')}`;
  }
  return {
    name,
    value: median(seconds),
    unit: 's',
    about: `${command.join(' ')}, ${spread(seconds)}${refusal}`,
  };
}

/** Plans every owner table that a service with handoff needs to grow by one to `count` instances. */
function lastInstance(count: number): Measurement {
  let table: ReplicatedTable | undefined;
  const settle = (instances: number): void => {
    const participants = new Map(Array.from({ length: instances }, (_, n) => participant(`web-${n}`)));
    const plan = (): HandoffChange | undefined =>
      nextChange({ ...AT_REST, service: 'web', active: table, participants });
    for (let change = plan(); change !== undefined; change = plan())
      if (change.kind === 'publish') table = change.table;
      else if (table !== undefined)
        table = tableAfterHandoff(table, change, change.slots.slice(0, change.atATime));
  };
  settle(count - 1);
  const first = table?.epoch ?? 0;
  const began = performance.now();
  settle(count);
  const about = `planning the ${(table?.epoch ?? 0) - first} tables that add the last instance, on a machine`;
  return {
    name: `size.${count}-instances.plan`,
    value: (performance.now() - began) / 1000,
    unit: 's',
    goal: 2,
    about,
  };
}

const AT_REST = {
  isBusy: false,
  isFrozen: false,
  postponed: new Set<number>(),
  stepSizes: BATCH_LIMITS.machine,
  after: 0,
};

function participant(id: string): [string, Participant] {
  const member = { id, incarnation: id, url: `http://${id}:1`, http: `http://${id}:2` };
  return [id, { member, state: 'member', epoch: 1, lacking: new Set() }];
}
