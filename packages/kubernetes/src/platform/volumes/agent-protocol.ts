/**
 * What the backup pod and the controller tell each other in the backups' ConfigMap. The pod cannot mount the volumes, and may not
 * create pods, so it requests a volume agent from the controller. Pure.
 */
import * as z from 'zod';
import { parseJson } from '@holdfast/base';

/** Each request has its own key, so that several processes can patch the ConfigMap. */
export const REQUEST_PREFIX = 'request.';
export const RESPONSES_KEY = 'volumes.json';
export const AGENT_PORT = 8081;
/** The agent's folders. */
export const AGENT_MOUNTS = {
  volume: '/var/lib/holdfast-volume',
  certificate: '/var/run/holdfast-backup',
} as const;

/** The Secret with the certificate that the agents and the backup pod share. The database accepts only its own. */
export function agentCertificateName(app: string): string {
  return `${app}-files-certificate`;
}

const requestSchema = z.intersection(
  /** A process that is killed withdraws nothing, so it has to renew its requests. */
  z.object({ expires: z.number() }),
  z.discriminatedUnion('purpose', [
    z.object({
      purpose: z.enum(['snapshot', 'restore']),
      volume: z.string(),
      owner: z.int().min(1).optional(),
    }),
    z.object({ purpose: z.literal('stop'), services: z.array(z.string()) }),
  ]),
);
export type VolumeRequest = z.infer<typeof requestSchema>;
export type AgentRequest = Extract<VolumeRequest, { volume: string }>;

export interface VolumeResponse {
  readonly isReady: boolean;
  readonly address?: string | undefined;
  /** The agent's user, if neither the file nor the request says who owns the files. */
  readonly guessedUser?: number | undefined;
  readonly problem?: string | undefined;
}

export interface VolumeResponses {
  /** The ids of the volumes that are provisioned. */
  readonly volumes: readonly string[];
  /** Those of them that no pod of the application has mounted, and that need no lasting agent. */
  readonly unused?: readonly string[];
  readonly requests: Readonly<Record<string, VolumeResponse>>;
}

/** Returns the requests by key. One that has expired or is malformed is undefined. */
export function requestsIn(
  data: Readonly<Record<string, string>> | undefined,
  now: number,
): [key: string, request: VolumeRequest | undefined][] {
  return Object.entries(data ?? {})
    .filter(([key]) => key.startsWith(REQUEST_PREFIX))
    .map(([key, text]) => {
      const request = requestSchema.safeParse(parseJson(text)).data;
      return [key, request !== undefined && request.expires > now ? request : undefined];
    });
}

export function responsesIn(data: Readonly<Record<string, string>> | undefined): VolumeResponses | undefined {
  return parseJson(data?.[RESPONSES_KEY] ?? '') as VolumeResponses | undefined;
}
