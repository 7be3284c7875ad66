/** The volumes of an application on a cluster, as its backup pod reaches them: through agents that the controller starts on request. */
import { randomUUID } from 'node:crypto';
import type { BackupSettings } from '@holdfast/backup/options';
import {
  entriesIn,
  findVolume,
  remoteVolume,
  type OpenOptions,
  type VolumeFiles,
  type Volumes,
} from '@holdfast/backup/volumes';
import { OperationError, pollUntil } from '@holdfast/base';
import { listed } from '@holdfast/base/text';
import { RESOURCE_TYPES, type KubeClient } from '@holdfast/kube';
import { namesOf } from '../objects/names.ts';
import type { ConfigMap } from '../observe/kinds.ts';
import {
  AGENT_PORT,
  REQUEST_PREFIX,
  responsesIn,
  type VolumeRequest,
  type VolumeResponse,
  type VolumeResponses,
} from '../volumes/agent-protocol.ts';

/** All values are in ms. A restore may have to wait for a new disk, and for instances to drain. */
const TIMING = { poll: 300, check: 10_000, expiry: 90_000, list: 20_000 } as const;
/** Each renewal wakes the controller, so most checks only read. */
const CHECKS_PER_RENEWAL = 3;
const PATIENCE = { snapshot: 120_000, restore: 600_000, stop: 600_000 } as const;
/** The owner of the files is looked for among this many. */
const OWNER_SAMPLE = 1_000;
const NO_RESPONSE = 'the controller does not respond. It must be running, and the App must not be paused';

type Request = VolumeRequest extends infer One ? (One extends unknown ? Omit<One, 'expires'> : never) : never;

interface Granted extends AsyncDisposable {
  readonly response: VolumeResponse;
  /** It is aborted when the agent is gone. A connection to a lost node would never end by itself. */
  readonly lost: AbortSignal;
}

export class PodVolumes implements Volumes {
  readonly #client: KubeClient;
  readonly #settings: BackupSettings;
  readonly #certificate: () => Promise<string | undefined>;
  readonly #ref: { readonly namespace: string; readonly name: string };

  constructor(client: KubeClient, settings: BackupSettings, certificate: () => Promise<string | undefined>) {
    this.#client = client;
    this.#settings = settings;
    this.#certificate = certificate;
    this.#ref = { namespace: client.namespace, name: namesOf(settings.app).backup };
  }

  async list(signal: AbortSignal): Promise<string[]> {
    const found = await pollUntil(() => this.#responses(), {
      interval: TIMING.poll,
      timeout: TIMING.list,
      signal,
    });
    if (found === undefined) throw new OperationError(`the volumes are not known: ${NO_RESPONSE}`);
    return found.volumes.filter((id) => findVolume(this.#settings.volumes, id) !== undefined);
  }

  async unused(): Promise<readonly string[]> {
    return (await this.#responses())?.unused ?? [];
  }

  async open(volume: string, options: OpenOptions): Promise<VolumeFiles> {
    const { purpose, owner, signal } = options;
    const certificate = (await this.#certificate()) ?? '';
    const granted = await this.#request({ purpose, volume, owner }, 'its agent did not start', signal);
    const { address: host = '', guessedUser } = granted.response;
    // A restore decides by itself when it may be interrupted.
    const over = purpose === 'restore' ? granted.lost : AbortSignal.any([granted.lost, signal]);
    const files = remoteVolume({ host, port: AGENT_PORT, certificate, signal: over }, granted);
    const found = guessedUser === undefined ? undefined : await ownerOf(files).catch(() => undefined);
    if (found === undefined || found === guessedUser) return files;
    await files[Symbol.asyncDispose]();
    return this.open(volume, { ...options, owner: found });
  }

  stopServices(services: readonly string[], signal: AbortSignal): Promise<AsyncDisposable> {
    const failure = `${listed(services)} did not stop, and nothing was changed`;
    return this.#request({ purpose: 'stop', services: [...services] }, failure, signal);
  }

  async #request(request: Request, failure: string, signal: AbortSignal): Promise<Granted> {
    const key = REQUEST_PREFIX + randomUUID();
    const lost = new AbortController();
    const renew = (): Promise<ConfigMap> =>
      this.#write(key, JSON.stringify({ ...request, expires: Date.now() + TIMING.expiry }));
    let response: VolumeResponse | undefined = undefined;
    let renewal: Promise<unknown> = renew();
    await renewal;
    let checks = 0;
    const check = async (): Promise<void> => {
      if ((checks += 1) % CHECKS_PER_RENEWAL === 0) await renew();
      const { address, problem = 'its agent is gone' } = (await this.#responses())?.requests[key] ?? {};
      if (response?.isReady === true && address !== response.address) lost.abort(new OperationError(problem));
    };
    const timer = setInterval(() => {
      renewal = check().catch(() => undefined);
    }, TIMING.check);
    const withdraw = async (): Promise<void> => {
      clearInterval(timer);
      await renewal;
      // It expires if this fails.
      await this.#write(key, null).catch(() => undefined);
    };
    const granted = async (): Promise<VolumeResponse | undefined> => {
      response = (await this.#responses().catch(() => undefined))?.requests[key];
      return response?.isReady === true ? response : undefined;
    };
    const found = await pollUntil(granted, {
      interval: TIMING.poll,
      timeout: PATIENCE[request.purpose],
      signal,
    });
    if (found !== undefined) return { response: found, lost: lost.signal, [Symbol.asyncDispose]: withdraw };
    await withdraw();
    throw new OperationError(
      `${failure}: ${(response as VolumeResponse | undefined)?.problem ?? NO_RESPONSE}`,
    );
  }

  #write(key: string, value: string | null): Promise<ConfigMap> {
    return this.#client.mergePatch<ConfigMap>(RESOURCE_TYPES.ConfigMap, this.#ref, {
      data: { [key]: value },
    });
  }

  /** The controller can grant `list`, but not `get`. */
  async #responses(): Promise<VolumeResponses | undefined> {
    const { namespace, name } = this.#ref;
    const selector = { namespace, fieldSelector: `metadata.name=${name}` };
    return responsesIn(
      (await this.#client.list<ConfigMap>(RESOURCE_TYPES.ConfigMap, selector)).items[0]?.data,
    );
  }
}

/** Only the files tell which user an image runs as. */
async function ownerOf(files: VolumeFiles): Promise<number | undefined> {
  let seen = 0;
  for await (const { uid, path } of entriesIn(files.scan({ tree: 'live' }))) {
    if (uid !== 0 && path !== '') return uid;
    if ((seen += 1) >= OWNER_SAMPLE) break;
  }
  return undefined;
}
