/** Versioned Leases as an API server keeps them, for candidates that can be partitioned individually. */
import type { ServerResponse } from 'node:http';
import type { CoordinationLease } from '../src/election/lease.ts';
import { json, refuse, type Asked } from './fake-api.ts';

/** A request is either answered, lost before it arrives, or executed with its response lost. */
export type Fate = 'answered' | 'lost' | 'answer-lost';

export class FakeLeases {
  lease: CoordinationLease | undefined;
  /** The candidate is identified by its user agent. */
  fate: (candidate: string, asked: Asked) => Fate = () => 'answered';
  writes = 0;
  #version = 0;

  answer(asked: Asked, response: ServerResponse): void {
    const fate = this.fate(asked.headers['user-agent'] ?? '', asked);
    if (fate === 'lost') response.destroy();
    else if (fate === 'answered') this.#serve(asked, response);
    else {
      this.#keep(asked);
      response.destroy();
    }
  }

  #serve(asked: Asked, response: ServerResponse): void {
    if (asked.method === 'GET') {
      if (this.lease === undefined) refuse(response, 404, 'NotFound');
      else json(response, this.lease);
      return;
    }
    const refused = this.#keep(asked);
    if (refused === undefined) json(response, this.lease);
    else refuse(response, 409, refused);
  }

  #keep({ method, body }: Asked): string | undefined {
    if (method === 'GET') return undefined;
    const wanted = JSON.parse(body) as CoordinationLease;
    const current = this.lease?.metadata.resourceVersion;
    if (method === 'POST' && current !== undefined) return 'AlreadyExists';
    if (method === 'PUT' && wanted.metadata.resourceVersion !== current) return 'Conflict';
    this.writes += 1;
    this.lease = { ...wanted, metadata: { ...wanted.metadata, resourceVersion: String(++this.#version) } };
    return undefined;
  }
}
