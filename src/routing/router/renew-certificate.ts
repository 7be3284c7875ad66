/** Replaces the certificate of a running HAProxy, on disk and in memory. */
import type { HaproxyRouter } from './runtime/haproxy-router.ts';
import type { RouterFiles } from './router-files.ts';
import { CommandRefused } from '../../base/haproxy/runtime-socket.ts';

/**
 * The file is written first, so that an HAProxy started from it is correct at any moment.
 * @param pem the chain and the private key
 * @throws CommandRefused when HAProxy rejects it; the previous certificate then stays active and is restored to the
 * file
 */
export async function renewCertificate(
  { files, haproxy }: { readonly files: RouterFiles; readonly haproxy: HaproxyRouter },
  pem: string,
  signal?: AbortSignal,
): Promise<void> {
  const before = await files.certificate();
  await files.writeCertificate(pem);
  try {
    await haproxy.setCertificate(pem, signal);
  } catch (error) {
    if (error instanceof CommandRefused && before !== undefined) await files.writeCertificate(before);
    throw error;
  }
}
