/** Orders problems by cause and by their effect on users, and groups symptoms under their cause. Pure. */

/** A cause comes before everything that it can explain. Otherwise, what hurts users more comes first. */
export const KINDS = [
  'stale-status',
  'node',
  'database-down',
  'router-down',
  'ledger-down',
  'hang',
  'service-down',
  'refused-pod',
  'migration',
  'release',
  'divergence',
  'lock',
  'database-server',
  'instance',
  'backup',
  'contract',
  'wait',
  'failover',
  'disk',
  'certificate',
  'job',
  'maintenance',
  'warning',
  'standing',
] as const;

export type Kind = (typeof KINDS)[number];

/** The kinds that a cause explains `anywhere` in the application, and those that it explains only `within` its own scope. */
const EXPLAINS: Readonly<Partial<Record<Kind, Partial<Record<'anywhere' | 'within', readonly Kind[]>>>>> = {
  'database-down': {
    anywhere: ['ledger-down', 'service-down', 'database-server', 'instance', 'backup', 'wait'],
  },
  'router-down': { within: ['wait'] },
  'ledger-down': { anywhere: ['service-down', 'instance'], within: ['wait'] },
  'service-down': { within: ['service-down', 'instance', 'wait'] },
  'refused-pod': { anywhere: ['wait'] },
  migration: { anywhere: ['wait'] },
  instance: { within: ['wait'] },
};

export interface Symptom {
  readonly kind: Kind;
  /** `failing` does not work, `warning` works for now, and `waiting` is expected to pass. */
  readonly severity: 'failing' | 'warning' | 'waiting';
  /** A component, a database server, a service, an instance or a job. */
  readonly part: string;
  /** The component or service that `part` belongs to. */
  readonly scope: string;
  readonly reason: string;
  /** What users notice. Only an outage has it. */
  readonly effect?: string;
  /** Whether to wait or to act, as a sentence that starts with `Wait:` or `Act:`. Only an outage has it. */
  readonly advice?: string;
  /** The command that helps, without `holdfast` and without the flags of a target. */
  readonly command: string;
  /** Nothing outside its scope can have caused it. */
  readonly hasOwnCause?: boolean;
}

export interface Problem extends Symptom {
  readonly symptoms: readonly Symptom[];
}

const SEVERITIES: readonly Symptom['severity'][] = ['failing', 'warning', 'waiting'];

/** Every entry appears exactly once in the result. Those of the same kind and severity keep their order. */
export function orderProblems(found: readonly Symptom[]): Problem[] {
  const problems: (Symptom & { readonly symptoms: Symptom[] })[] = [];
  const ranked = found.toSorted(
    (a, b) =>
      KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind) ||
      SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity),
  );
  for (const one of ranked) {
    const cause = problems.find((earlier) => explains(earlier, one));
    if (cause === undefined) problems.push({ ...one, symptoms: [] });
    else cause.symptoms.push(one);
  }
  return problems;
}

function explains(cause: Symptom, { kind, scope, severity, hasOwnCause }: Symptom): boolean {
  // A failure must not be folded away under something that looks harmless.
  if (severity === 'failing' && cause.severity !== 'failing') return false;
  const { anywhere = [], within = [] } = EXPLAINS[cause.kind] ?? {};
  if (scope === cause.scope) return [...anywhere, ...within].includes(kind);
  return hasOwnCause !== true && anywhere.includes(kind);
}

/** Whether something is broken, as opposed to under way or worth knowing. */
export function isFault({ kind }: Symptom): boolean {
  return KINDS.indexOf(kind) < KINDS.indexOf('wait');
}

const BESIDE_READINESS: readonly Kind[] = [
  'node',
  'divergence',
  'lock',
  'backup',
  'contract',
  ...KINDS.slice(KINDS.indexOf('wait') + 1),
];

/** Whether it can be the reason why an application is not ready. */
export function affectsReadiness({ kind }: Symptom): boolean {
  return !BESIDE_READINESS.includes(kind);
}
