/** What `init` observes in a folder, and what it guesses about a service. */

/** The fields of a `package.json` that show how a program is started. */
export interface PackageFacts {
  readonly name?: string;
  readonly main?: string;
  readonly scripts: Readonly<Record<string, string>>;
  /** The package names, without versions. */
  readonly dependencies: readonly string[];
}

export interface ProgramFacts {
  /** The names of the files directly in the folder. */
  readonly files: readonly string[];
  readonly package?: PackageFacts;
}

export interface FolderFacts extends ProgramFacts {
  readonly folderName: string;
  /** The name that a Compose file gives the project. */
  readonly projectName?: string;
  /** Paths are relative to the folder, and separated by `/`. */
  readonly subfolders: readonly (ProgramFacts & { readonly path: string })[];
  /** The contents of the files that can identify a framework, by file name. */
  readonly texts?: Readonly<Record<string, string>>;
  /** Set if a Java or Kotlin source has a `@Scheduled` method. */
  readonly hasScheduledMethods?: boolean;
  /** The relative paths of the folders that hold `V1__name.sql` files. */
  readonly migrationFolders: readonly string[];
}

export interface ServiceGuess {
  readonly name: string;
  /** The start command, or undefined if nothing reveals it. */
  readonly run?: string;
  /** The path that is most likely to return 2xx. */
  readonly ready?: string;
  /** Set for a service that does not listen on a port. */
  readonly isWorker?: true;
  /** Set for a service that schedules work, or may do so. */
  readonly runsOnce?: true;
}
