/** The example on a cluster, with a scenario for `capacity` and `drill`. */
import { readFile } from 'node:fs/promises';
import { before } from 'node:test';
import { valueAt } from '@holdfast/base';
import { RESOURCE_TYPES } from '@holdfast/kube';
import type { AppObject } from '@holdfast/kubernetes/drills';
import type { AppFolder, Result } from '@holdfast/machine/testing/app-folder';
import type { Community } from './community.ts';
import type { Holdfast } from './holdfast.ts';
import { sharedHoldfast } from './journey.ts';
import { shopFolder } from './shop-folder.ts';

const SCENARIO = new URL('../../../examples/community/capacity.yaml', import.meta.url);
/** Members that the scenario adds. */
export const USERS = 300;
/**
 * The requests per second of a drill. All nodes and the load share two cores. The default of 100 keeps slow ones fully busy before any
 * fault, which leaves no CPU to start a pod.
 */
export const RATE = 30;
/** This allows for starting a pod on a busy machine, in ms. */
export const VERB_TIMEOUT = 400_000;

interface Shop {
  holdfast: Holdfast;
  app: Community;
  folder: AppFolder;
}

export interface DrilledApp {
  /** It is filled before the first test. */
  readonly shop: Shop;
  readonly onCluster: (args: readonly string[]) => string[];
  readonly run: (...args: string[]) => Promise<Result>;
  /** Counts the virtual users in the database. */
  readonly added: () => Promise<number>;
  /** Counts the Jobs that generate load. */
  readonly jobs: () => Promise<number>;
  /** Of services with the same `health.start`, `bad-release` takes the first by name. */
  readonly releasedImage: () => Promise<unknown>;
}

/** Calls `deploy` before the tests of the enclosing scenario. */
export function drilledApp(
  resources: AsyncDisposableStack,
  deploy: (holdfast: Holdfast) => Promise<Community>,
): DrilledApp {
  const shop = {} as Shop;
  before(async () => {
    shop.holdfast = await sharedHoldfast.get();
    shop.app = await deploy(shop.holdfast);
    await shop.app.apply(({ services }) => (services.community.instances = { min: 2, max: 3 }));
    shop.folder = resources.use(await shopFolder(shop.holdfast.cluster));
    const scenario = await readFile(SCENARIO, 'utf8');
    await shop.folder.write('capacity.yaml', scenario.replaceAll('5000', String(USERS)));
    await shop.app.ready();
  });

  const onCluster = (args: readonly string[]): string[] => [
    ...args,
    '--context',
    '.',
    '--namespace',
    shop.app.namespace,
  ];
  return {
    shop,
    onCluster,
    run: (...args) => shop.folder.run(onCluster(args), VERB_TIMEOUT),
    async added() {
      // NetworkPolicies may keep this process from the database.
      const sql = "SELECT COUNT(*) FROM members WHERE email LIKE 'load-%'";
      const { stdout } = await shop.folder.must(...onCluster(['database', 'shell', '-e', sql]));
      return Number(/\d+/.exec(stdout)?.[0]);
    },
    async jobs() {
      const selector = { namespace: shop.app.namespace, labelSelector: 'app.kubernetes.io/name=load' };
      return (await shop.holdfast.client.list(RESOURCE_TYPES.Job, selector)).items.length;
    },
    async releasedImage() {
      const object = await shop.app.get<AppObject>(RESOURCE_TYPES.App, 'community');
      return valueAt(object?.spec, 'services', 'community', 'image');
    },
  };
}
