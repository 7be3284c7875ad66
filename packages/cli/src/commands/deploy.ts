/** Defines the commands that deploy an application to a cluster and change its version. */
import type { Command } from 'commander';
import type { BuildOptions } from '../build.ts';
import type { AddCommand } from '../command.ts';
import type { DeployOptions, ReleaseOptions } from '../deploy.ts';
import type { ExportOptions } from '../export.ts';
import type { RenderOptions } from '../render.ts';
import type { WaitOptions } from '../wait.ts';
import { ENVIRONMENT_ARGUMENT, NO_WAIT, onCluster, RECREATE, withEnvironment } from './define.ts';
import { withoutCluster } from './without-cluster.ts';

export function addDeploy(add: AddCommand): void {
  following(
    add<DeployOptions>(
      'deploy',
      'apply the file to a cluster and follow the rollout',
      async (c, o) => (await import('../deploy.ts')).deploy(o, c),
      { examples: ['deploy --context production --namespace shop --create-namespace'] },
    ),
  )
    .argument(...ENVIRONMENT_ARGUMENT)
    .option('--registry <registry>', 'build and push the images there, and install the controller if needed')
    .option('--copy-login', 'store your registry login in the cluster, if pulling needs one')
    .option('--allow-public', 'allow the first push to a repository that may be public, as on Docker Hub')
    .option('--dry-run', 'print the plan, and change nothing')
    .option('--create-namespace', 'create the namespace if it does not exist')
    .option('--force', 'override fields that other tools (Helm, kubectl) have set differently');
  onCluster(
    add(
      'diff',
      'show what deploy would change; exits 0 for nothing, 1 for differences, 2 for an error',
      async (c, o) => (await import('../diff.ts')).diff(o, c),
    ),
  ).argument(...ENVIRONMENT_ARGUMENT);
  const render = withEnvironment(
    add<RenderOptions>(
      'render',
      'print the manifests that deploy would send, without a cluster',
      async (c, o) => (await import('../render.ts')).render(o, c),
    ),
  )
    .argument(...ENVIRONMENT_ARGUMENT)
    .option('--namespace <name>', 'the namespace', 'default')
    .option(
      '--objects',
      'print the objects that the controller would create instead, without the values of Secrets',
    );
  withoutCluster(render, 'it reads no cluster. To compare with one: holdfast diff --context NAME');
  following(
    add<ReleaseOptions>(
      'release',
      'roll out new images and follow the rollout',
      async (c, o, changes) => (await import('../deploy.ts')).release(changes, o, c),
      { examples: ['release login=registry.example/login:2 --context production'] },
    ),
  ).argument('<service=image...>', 'such as login=registry.example/login:2, or migrations=IMAGE');
  following(
    add<ReleaseOptions>(
      'rollback',
      'go back to the previous release that was ready',
      async (c, o) => (await import('../deploy.ts')).rollback(o, c),
      { examples: ['rollback --context production'] },
    ),
  );
  onCluster(
    add<WaitOptions>('wait', 'wait until an App is ready; in a pod it needs no context', async (c, o) =>
      (await import('../wait.ts')).wait(o, c),
    ),
  )
    .option('--app-resource <name>', 'the name of the App (default: the one in holdfast.yaml)')
    .option('--until-initial-data', 'also succeed once a new database waits for database.initialData')
    .option('--timeout <time>', 'how long to wait (default: as long as its file allows)');
}

function following(command: Command): Command {
  return onCluster(command)
    .option('--recreate', RECREATE)
    .option('--timeout <time>', 'how long to follow the rollout (default: while it makes progress)')
    .option('--no-wait', NO_WAIT);
}

export function addExport(add: AddCommand): void {
  onCluster(
    add<BuildOptions>(
      'build',
      'build and push the images without deploying, so that export can pin them',
      async (c, o) => (await import('../build.ts')).build(o, c),
      { examples: ['build production', 'build --registry ghcr.io/team --context production'] },
    ),
  )
    .argument(...ENVIRONMENT_ARGUMENT)
    .option('--registry <registry>', 'push the images there')
    .option('--allow-public', 'allow a push to a repository that may be public, as on Docker Hub');
  onCluster(
    add<ExportOptions>(
      'export <folder>',
      'write a chart for Helm, Argo CD or Flux, with every image pinned by digest',
      async (c, o, [folder = '']) => (await import('../export.ts')).exportTo(folder, o, c),
      { examples: ['export deploy/shop --context production'] },
    ),
  )
    .option(
      '--registry <registry>',
      'pin the images that build or deploy has pushed there for the present source',
    )
    .option('--no-cluster', 'read no cluster, even if the environment names one')
    .option(
      '--holdfast-image <image>',
      "Holdfast's image for the chart's hooks (default: that of the deployed routers, or the registry's)",
    );
}
