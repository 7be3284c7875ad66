/** The settings that Holdfast gives every instance through its environment. */
export interface Settings {
  readonly host: string;
  readonly port: number;
  /** The instance's name, such as `login-1`. */
  readonly instance: string;
  /** `mysql://user:password@host:port/database` */
  readonly databaseUrl: string;
  /** The URL for reads on replicas, which is set only with several servers. */
  readonly databaseReadUrl?: string;
  /** The secret that signs tokens, shared by both services. */
  readonly tokenKey: string;
}

/** Throws an error that names every missing or invalid variable, but never a value. */
export function readSettings(env: NodeJS.ProcessEnv): Settings {
  const { HOST = '127.0.0.1', INSTANCE = 'local', PORT = '', DATABASE_URL = '', TOKEN_KEY = '' } = env;
  const problems = [
    /^\d{1,5}$/.test(PORT) ? '' : 'PORT must be a port number',
    URL.canParse(DATABASE_URL)
      ? ''
      : 'DATABASE_URL must be a URL like mysql://user:password@host:3306/database',
    TOKEN_KEY.length >= 32 ? '' : 'TOKEN_KEY must have at least 32 characters',
  ].filter((problem) => problem !== '');
  if (problems.length > 0) throw new Error(`environment: ${problems.join('; ')}`);
  return {
    host: HOST,
    port: Number(PORT),
    instance: INSTANCE,
    databaseUrl: DATABASE_URL,
    ...readUrlIn(env),
    tokenKey: TOKEN_KEY,
  };
}

function readUrlIn({ DATABASE_READ_URL }: NodeJS.ProcessEnv): Pick<Settings, 'databaseReadUrl'> {
  if (DATABASE_READ_URL === undefined) return {};
  if (URL.canParse(DATABASE_READ_URL)) return { databaseReadUrl: DATABASE_READ_URL };
  throw new Error('environment: DATABASE_READ_URL must be a URL like DATABASE_URL');
}
