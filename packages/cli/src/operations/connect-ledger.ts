import { connect, onPlatform, type LedgerAccess, type Target } from '@holdfast/client';

/** Reaches the application's ledger. On a machine LEDGER_URL takes precedence, as it is set for services and `run`. */
export async function connectLedger(target: Target): Promise<LedgerAccess> {
  const own = async (): Promise<LedgerAccess> => (await connect(target)).ledger();
  const url = onPlatform(target, {
    machine: () => (target.app === undefined ? (target.env['LEDGER_URL'] ?? '') : ''),
    cluster: () => '',
  });
  if (url === '') return own();
  const { Ledger } = await import('@holdfast/ledger/client');
  return {
    connect: () => Promise.resolve(new Ledger({ url })),
    checkpoints: () => Promise.resolve(undefined),
    seed: async () => (await own()).seed(),
  };
}
