/** TLS for a temporary cluster. */
import { makeTrialCertificates, type TrialCertificates } from '../../cli/tls/certificates.ts';
import { TcpNetwork } from '../../src/os/tcp-network.ts';
import type { Shell } from '../harness/shell.ts';

/** With `isTls`, new certificates and a shell whose connections trust them. */
export async function trialTls(
  isTls: boolean,
  shell: Shell,
): Promise<{ shell: Shell; tls?: TrialCertificates }> {
  if (!isTls) return { shell };
  const tls = await makeTrialCertificates(['127.0.0.1']);
  return { shell: { ...shell, network: new TcpNetwork({ tls: { ca: tls.ca } }) }, tls };
}
