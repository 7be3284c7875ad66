/** Finds the changes that an application's existing claims need. A StatefulSet creates its claims once, and never updates them. Pure. */
import type { App } from '@holdfast/spec';
import { databaseServers } from '../objects/names.ts';
import { databaseClaim, possibleChange, type ClaimChange } from '../observe/claim-change.ts';
import { volumeClaims } from './volume-claims.ts';
import { desiredClaim, type Storage } from './volume-problems.ts';

export interface NamedClaimChange extends ClaimChange {
  readonly name: string;
  readonly part: 'database' | 'volumes';
}

export function claimChanges(app: App, { claims, classes }: Storage): NamedClaimChange[] {
  const ofDatabase = databaseServers(app).flatMap(({ claim: name }) => {
    const claim = claims.find(({ metadata }) => metadata.name === name);
    const change = possibleChange(databaseClaim(app.database), claim, classes);
    return change === undefined ? [] : [{ ...change, name, part: 'database' } as const];
  });
  const ofVolumes = volumeClaims(app, claims).flatMap(({ volume, claim }) => {
    const change = possibleChange(desiredClaim(volume), claim, classes);
    return change === undefined ? [] : [{ ...change, name: claim.metadata.name, part: 'volumes' } as const];
  });
  return [...ofDatabase, ...ofVolumes];
}
