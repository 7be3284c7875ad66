/** The drain of a member that no SQL proxy follows. */
export const NO_CLIENTS = {
  drainPrimary: (): boolean => true,
  resumePrimary: (): void => undefined,
  drainServer: (): Promise<void> => Promise.resolve(),
  resume: (): void => undefined,
};
