import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KubeApiError, KubeUnreachable } from '@holdfast/kube';
import type { ConfigMap } from '../observe/kinds.ts';
import { ConfigMapLease, leaseIn, type ConfigMapLeaseOptions } from './config-map-lease.ts';

const { signal } = new AbortController();

interface Patch {
  readonly metadata?: { readonly resourceVersion?: string };
  readonly data: Readonly<Record<string, string>>;
}

/** An API server with one ConfigMap. */
class Server {
  map: ConfigMap | undefined = mapOf(1, {});
  /** What happens to the next write and its response. */
  next: 'answered' | 'lost' | 'not-sent' = 'answered';
  readonly #listeners = new Set<() => void>();

  lease(): ConfigMapLease {
    const watched = {
      synced: Promise.resolve(),
      get: () => this.map,
      onChange: (listener: () => void) => {
        this.#listeners.add(listener);
        return () => void this.#listeners.delete(listener);
      },
    };
    const client = {
      list: () => Promise.resolve({ items: this.map === undefined ? [] : [this.map], resourceVersion: '' }),
      mergePatch: (_type: unknown, _ref: unknown, patch: Patch) => this.#change(patch),
    } as unknown as ConfigMapLeaseOptions['client'];
    return new ConfigMapLease({ client, watched, namespace: 'shop', name: 'shop-database' });
  }

  /** Simulates that the ConfigMap is deleted and the controller creates an empty one. */
  empty(): void {
    this.map = mapOf(Number(this.map?.metadata.resourceVersion) + 1, {});
    for (const tell of this.#listeners) tell();
  }

  async #change({ metadata, data }: Patch): Promise<ConfigMap> {
    const fate = this.next;
    this.next = 'answered';
    if (fate === 'not-sent') throw new KubeUnreachable('cut');
    const version = this.map?.metadata.resourceVersion;
    if (metadata?.resourceVersion !== undefined && metadata.resourceVersion !== version)
      throw new KubeApiError('change it', 409, { reason: 'Conflict', message: 'it has changed' });
    this.map = mapOf(Number(version) + 1, { ...this.map?.data, ...data });
    for (const tell of this.#listeners) tell();
    if (fate === 'lost') throw new KubeUnreachable('cut');
    return this.map;
  }
}

function mapOf(version: number, data: Readonly<Record<string, string>>): ConfigMap {
  const metadata = { namespace: 'shop', name: 'shop-database', resourceVersion: String(version) };
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata, data };
}

test('of two members that change the same lease, one succeeds and the other learns that it failed', async () => {
  const server = new Server();
  const one = server.lease();
  const other = server.lease();
  const before = await one.read(signal);
  const changes = [
    one.change(before, { primary: 'db-0' }, signal),
    other.change(before, { primary: 'db-1' }, signal),
  ];
  const results = await Promise.all(changes);
  assert.deepEqual(
    results.map(({ isDone }) => isDone),
    [true, false],
  );
  assert.deepEqual(
    results.map(({ lease }) => lease.primary),
    ['db-0', 'db-0'],
  );
});

test('a change whose response was lost counts, and one that never arrived is repeated', async () => {
  for (const next of ['lost', 'not-sent'] as const) {
    const server = new Server();
    const member = server.lease();
    const before = await member.read(signal);
    server.next = next;
    const { isDone, lease } = await member.change(before, { primary: 'db-0' }, signal);
    assert.ok(isDone);
    assert.equal(lease.version, 1);
    assert.equal(leaseIn(server.map).primary, 'db-0');
  }
});

test('another member publishing its address does not change the lease', async () => {
  const server = new Server();
  const member = server.lease();
  const before = await member.read(signal);
  const end = new AbortController();
  const sent = server.lease().announce({ id: 'db-1', address: '10.0.0.2' }, end.signal);
  const { isDone } = await member.change(before, { primary: 'db-0' }, signal);
  assert.ok(isDone);
  assert.equal(member.addressOf('db-1'), '10.0.0.2');
  end.abort();
  await sent;
});

test('a lease that was removed or is corrupt reads as blank, and can be restored with its version', async () => {
  const server = new Server();
  const member = server.lease();
  const { lease } = await member.change(await member.read(signal), { primary: 'db-0', epoch: 7 }, signal);
  server.empty();
  assert.equal((await member.read(signal)).epoch, 0);
  server.map = mapOf(9, { lease: '{"version":' });
  const blank = await member.read(signal);
  assert.equal(blank.epoch, 0);
  await member.change(blank, { ...lease, version: 2 }, signal);
  assert.deepEqual(await server.lease().read(signal), { ...lease, version: 2 });
  server.map = undefined;
  await assert.rejects(server.lease().read(signal), /missing/);
});
