/** The files and volumes of a service's containers. Pure. */
import type {
  PersistentVolumeClaim,
  Volume,
  VolumeMount,
  VolumeProjection,
} from 'kubernetes-types/core/v1.js';
import { defined } from '@holdfast/base';
import type { App, FileSource, Service } from '@holdfast/spec';
import { binarySize } from './container-settings.ts';
import { digest, manifest, type DesiredObject, type ManifestMeta } from './manifest.ts';
import { labelsOf, namesOf } from './names.ts';
import { notUploaded } from './service-environment.ts';

const FILES_VOLUME = 'files';

function volumeName(name: string): string {
  return `volume-${name}`;
}

export interface Mounts {
  readonly volumes: Volume[];
  readonly volumeMounts: VolumeMount[];
}

/**
 * Each file is mounted by `subPath`, which leaves the rest of its folder visible. Kubernetes never updates such a mount, so
 * only a release changes what an instance sees.
 * @param isInstance whether the pod gets per-instance volumes, which its StatefulSet adds
 */
export function serviceMounts(app: App, service: Service, isInstance: boolean): Mounts {
  const files = Object.entries(service.files ?? {});
  const volumes = Object.entries(service.volumes ?? {}).filter(
    ([, { perInstance }]) => isInstance || perInstance !== true,
  );
  const sources = files.map(([path, source]) => projection(app, source, { service: service.name, path }));
  return {
    volumes: [
      ...volumes
        .filter(([, { perInstance }]) => perInstance !== true)
        .map(([name]) => ({
          name: volumeName(name),
          persistentVolumeClaim: { claimName: namesOf(app.name).volume(name) },
        })),
      ...(files.length === 0 ? [] : [{ name: FILES_VOLUME, projected: { sources } }]),
    ],
    volumeMounts: [
      ...volumes.map(([name, { path }]) => ({ name: volumeName(name), mountPath: path })),
      ...files.map(([path]) => ({
        name: FILES_VOLUME,
        mountPath: path,
        subPath: digest(path),
        readOnly: true,
      })),
    ],
  };
}

const TEXT_KEY = 'content';

function textMapName(app: App, text: string): string {
  return `${app.name}-file-${digest(text)}`;
}

function projection(
  app: App,
  source: FileSource,
  { service, path }: { service: string; path: string },
): VolumeProjection {
  const of = (name: string, key: string): object => ({ name, items: [{ key, path: digest(path) }] });
  switch (source.kind) {
    case 'value':
      return { configMap: of(textMapName(app, source.value), TEXT_KEY) };
    case 'configMap':
      return { configMap: of(source.configMap, source.key) };
    case 'secret':
      return { secret: of(source.secret, source.key) };
    case 'file':
      throw notUploaded(`services.${service}.files.${path}`);
  }
}

/**
 * Returns a ConfigMap for each file whose text is in `holdfast.yaml`. It is named by its content, so a rollback finds the old
 * text. It is applied before the migrations, whose command mounts it too.
 */
export function fileObjects(app: App, { namespace, owner }: Omit<ManifestMeta, 'labels'>): DesiredObject[] {
  const sources = app.services.flatMap(({ files = {} }) => Object.values(files));
  const texts = new Set(sources.flatMap((source) => (source.kind === 'value' ? [source.value] : [])));
  const about = { namespace, labels: labelsOf(app.name, 'files'), ...defined({ owner }) };
  return [...texts].map((text) => ({
    phase: 'database',
    part: 'files',
    manifest: manifest('v1 ConfigMap', textMapName(app, text), about, { data: { [TEXT_KEY]: text } }),
  }));
}

/** Returns the claim templates of a service's per-instance volumes. */
export function claimTemplates({ name: app, volumes = [] }: App, service: Service): PersistentVolumeClaim[] {
  return volumes
    .filter(({ perInstance, services }) => perInstance && services.includes(service.name))
    .map(({ name, size, storageClass }) => ({
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name: volumeName(name), labels: labelsOf(app, service.name, service.name) },
      spec: {
        accessModes: ['ReadWriteOnce'],
        ...defined({ storageClassName: storageClass }),
        resources: { requests: { storage: binarySize(size) } },
        volumeMode: 'Filesystem',
      },
    }));
}
