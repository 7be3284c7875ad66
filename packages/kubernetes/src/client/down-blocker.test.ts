import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { KubeObject, ObjectMeta, OwnerReference } from '@holdfast/kube';
import { downBlocker } from './down-blocker.ts';

const SHOP = { name: 'shop', namespace: 'live' };

function owners(kind: string): Pick<ObjectMeta, 'ownerReferences'> {
  const owner: OwnerReference = { apiVersion: 'v1', kind, name: 'owner', uid: '1' };
  return { ownerReferences: [owner] };
}

function claim(metadata: Partial<ObjectMeta> = {}): KubeObject {
  return { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'data', ...metadata } };
}

function withAnnotations(annotations: Record<string, string>): string {
  return downBlocker({ ...SHOP, annotations }, []) ?? '';
}

describe('downBlocker', () => {
  it('allows an App whose data outlives it', () => {
    const app = { ...SHOP, annotations: { 'holdfast.dev/delete-data': 'false' } };
    assert.equal(downBlocker(app, [claim(), claim(owners('Pod'))]), undefined);
  });

  it('never suggests helm uninstall when that would delete the data', () => {
    const text = withAnnotations({ 'holdfast.dev/delete-data': 'true', 'meta.helm.sh/release-name': 'one' });
    assert.match(text, /kubectl annotate app shop holdfast.dev\/delete-data- --namespace live/);
    assert.doesNotMatch(text, /uninstall/);
  });

  it('refuses while data is still owned, although the annotation is gone', () => {
    for (const kind of ['App', 'StatefulSet'])
      assert.match(downBlocker(SHOP, [claim(owners(kind))]) ?? '', /PersistentVolumeClaim data would be/);
  });

  it('names the tool that manages the App', () => {
    const helm = { 'meta.helm.sh/release-name': 'one' };
    assert.match(withAnnotations(helm), /helm uninstall one --namespace live/);
    const flux = { ...SHOP, annotations: helm, labels: { 'helm.toolkit.fluxcd.io/name': 'one' } };
    assert.match(downBlocker(flux, []) ?? '', /^Flux manages/);
    assert.match(withAnnotations({ 'argocd.argoproj.io/tracking-id': 'one' }), /^Argo CD manages/);
    assert.match(withAnnotations({ 'holdfast.dev/release': '{}' }), /rendered from the Helm chart/);
    assert.match(downBlocker({ ...SHOP, ...owners('Tenant') }, []) ?? '', /^Tenant owner owns shop/);
  });

  it('keeps what a restore has recorded on the App', () => {
    assert.match(withAnnotations({ 'holdfast.dev/hold': 'restored' }), /migrate resume/);
    assert.match(withAnnotations({ 'holdfast.dev/copy-of': 's3://backups' }), /staging copy/);
  });
});
