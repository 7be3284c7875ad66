import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KubeObject } from '@holdfast/kube';
import { isLocalCluster, loadCommands } from './local-clusters.ts';

function node(name: string, containerRuntimeVersion: string): KubeObject {
  const status = { nodeInfo: { containerRuntimeVersion } };
  return { apiVersion: 'v1', kind: 'Node', metadata: { name }, status } as KubeObject;
}

const ON_DOCKER = [node('only', 'docker://29.4.0')];
const ON_CONTAINERD = ['desktop-control-plane', 'desktop-worker'].map((name) =>
  node(name, 'containerd://2.1.1'),
);

function lines(context: string, nodes: readonly KubeObject[], system: NodeJS.Platform = 'darwin'): string[] {
  return loadCommands({ context, nodes, system }, 'image.tar').map(({ command, input }) =>
    [...command, ...(input === undefined ? [] : ['<', input])].join(' '),
  );
}

test('a cluster is local only if its context has exactly the name that a local tool gives it', () => {
  for (const context of ['kind-kind', 'k3d-dev', 'minikube', 'docker-desktop', 'orbstack', 'rancher-desktop'])
    assert.equal(isLocalCluster(context), true, context);
  for (const context of ['', 'production', 'kind', 'rancher', 'orbstack-eu', 'constructor'])
    assert.equal(isLocalCluster(context), false, context);
});

test('kind, k3d and minikube load an image themselves', () => {
  assert.deepEqual(lines('kind-a', ON_CONTAINERD), ['kind load image-archive --name=a image.tar']);
  assert.deepEqual(lines('k3d-a', ON_CONTAINERD), ['k3d image import --cluster=a image.tar']);
  assert.deepEqual(lines('minikube', ON_DOCKER), ['minikube image load --profile=minikube image.tar']);
});

test("a desktop cluster that runs on Docker gets the image in its own engine, whichever is a Mac's current one", () => {
  assert.deepEqual(lines('docker-desktop', ON_DOCKER), ['docker --context=desktop-linux load < image.tar']);
  assert.deepEqual(lines('orbstack', ON_DOCKER), ['docker --context=orbstack load < image.tar']);
  assert.deepEqual(lines('rancher-desktop', ON_DOCKER), [
    'docker --context=rancher-desktop load < image.tar',
  ]);
  assert.deepEqual(lines('docker-desktop', ON_DOCKER, 'linux'), ['docker load < image.tar']);
});

test("a desktop cluster that runs on containerd gets the image in each node's own store", () => {
  assert.deepEqual(lines('rancher-desktop', ON_CONTAINERD), ['nerdctl --namespace=k8s.io load < image.tar']);
  assert.deepEqual(lines('docker-desktop', ON_CONTAINERD, 'linux'), [
    'docker exec --interactive desktop-control-plane ctr --namespace=k8s.io images import - < image.tar',
    'docker exec --interactive desktop-worker ctr --namespace=k8s.io images import - < image.tar',
  ]);
});
