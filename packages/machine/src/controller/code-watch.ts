/** Observes which services of an earlier version can no longer be started, because the folder has the code of a later one. */
import type { Desired } from '@holdfast/engine';
import type { Observation, Platform, ResolvedApp } from '@holdfast/engine/platform';

/** The one command that leads from a failed release back to a healthy application. */
export const RECOVERY =
  'Fix the code or the file, or restore the previous ones, then: holdfast up --detach --restart';

const UNKNOWN = 'its folder is being checked for new code';

export class CodeWatch {
  readonly #platform: Pick<Platform, 'changedCode'>;
  readonly #onChange: () => void;
  /** New code comes with a new desired version, so an answer holds until then. */
  readonly #answers = new WeakMap<ResolvedApp, Map<string, string | undefined>>();

  constructor(platform: Pick<Platform, 'changedCode'>, onChange: () => void) {
    this.#platform = platform;
    this.#onChange = onChange;
  }

  /**
   * A large folder takes a moment, and must not delay the release, so the answers arrive in the background.
   * @param loadedAt when the instances of each revision had read their code
   */
  observe(
    { latest, active, accepted }: Desired,
    loadedAt: Readonly<Record<string, number>>,
  ): NonNullable<Observation['lacksCode']> {
    const answers = this.#answers.getOrInsertComputed(latest, () => new Map<string, string | undefined>());
    const lacking = (version: ResolvedApp | undefined): Record<string, string> => {
      if (version === undefined || version === latest) return {};
      const entries = version.app.services.flatMap((service) => {
        const since = loadedAt[version.templates[service.name] ?? ''] ?? 0;
        const key = `${service.workingDir} ${since}`;
        if (!answers.has(key)) {
          answers.set(key, UNKNOWN);
          void this.#platform
            .changedCode({ service, apps: [version.app, latest.app], since })
            .then((file) => {
              answers.set(key, file && `${file} has changed since its instances started. ${RECOVERY}`);
              this.#onChange();
            });
        }
        const reason = answers.get(key);
        return reason === undefined ? [] : [[service.name, reason] as const];
      });
      return Object.fromEntries(entries);
    };
    return { active: lacking(active), accepted: lacking(accepted) };
  }
}
