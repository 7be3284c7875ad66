import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ownerByFolders, type UsedFolder, type ProcessOwner } from './process-owner.ts';

const root = '/srv/shop/.holdfast';

function used(path: string, about: Partial<UsedFolder> = {}): UsedFolder {
  return { path, isRemoved: false, ...about };
}

const ownFolder = used('/srv/shop', { is: 'application' });
const ownLogs = used('/mnt/same/place/.holdfast/logs', { is: 'state' });
const removedLogs = used(`${root}/logs`, { isRemoved: true });
const otherLogs = used('/srv/staging/.holdfast/logs');

const cases: [what: string, folders: UsedFolder[], withRecord: ProcessOwner, withoutRecord: ProcessOwner][] =
  [
    ['stands in the folder and writes to its log', [ownFolder, ownLogs], 'here', 'here'],
    ['has gone elsewhere, and writes to its log', [used('/opt/shop'), ownLogs], 'here', 'here'],
    ['stands in the folder, and writes elsewhere', [ownFolder, used('/var/log')], 'here', 'here'],
    ['writes to the log of another application', [used('/srv/staging'), otherLogs], 'elsewhere', 'elsewhere'],
    ['runs the data of another', [used('/srv/staging/.holdfast/database/data')], 'elsewhere', 'elsewhere'],
    ['wrote to a log that was removed', [ownFolder, removedLogs], 'here', 'removed'],
    [
      'stands in a folder that was removed',
      [used('/srv/shop', { isRemoved: true }), removedLogs],
      'removed',
      'removed',
    ],
    [
      'runs data that were removed',
      [used(`${root}/database/data`, { isRemoved: true }), removedLogs],
      'removed',
      'removed',
    ],
    ['hides where it stands', [], 'unknown', 'unknown'],
  ];

for (const [what, folders, withRecord, withoutRecord] of cases)
  test(`a process that ${what} is "${withRecord}" with a record, "${withoutRecord}" without`, () => {
    assert.equal(ownerByFolders(folders, root, true), withRecord);
    assert.equal(ownerByFolders(folders, root, false), withoutRecord);
  });
