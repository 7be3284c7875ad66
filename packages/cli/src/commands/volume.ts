/** Defines the `holdfast volume` commands. */
import type { AddCommand } from '../command.ts';
import type { VolumeOptions } from '../volume.ts';
import { onCluster } from './define.ts';

export function addVolume(addCommand: AddCommand): void {
  const add: AddCommand = (...definition) =>
    onCluster(addCommand(...definition))
      .option('--path <folder>', 'a folder in the volume (default: all of it)')
      .option('--instance <number>', 'the instance, for a volume with perInstance');
  add<VolumeOptions>(
    'import <volume> <folder>',
    "copy a folder's content into a volume, which changes only once all of it has arrived",
    async (c, o, args) => (await import('../volume.ts')).transferVolume('import', args, o, c),
    {
      examples: [
        'volume import uploads ./uploads',
        'volume import html ./uploads --path wp-content/uploads --replace',
      ],
    },
  ).option('--replace', 'delete the files that are there');
  add<VolumeOptions>(
    'export <volume> <folder>',
    "copy a volume's files into a new folder",
    async (c, o, args) => (await import('../volume.ts')).transferVolume('export', args, o, c),
    { examples: ['volume export uploads ../uploads-copy'] },
  );
}
