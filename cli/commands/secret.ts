/** `kvcli secret new`: prints a random cluster secret, without contacting a node. */
import { systemCrypto } from '../../src/os/system-crypto.ts';
import { writeLine } from '../output/output.ts';
import { DONE, type ExitCode, type Session } from '../session.ts';

const SECRET_BYTES = 32;

/** 256 random bits in hex, which needs no quoting in a shell, a URL or YAML. It also makes a good password. */
export function newSecret(): string {
  return Buffer.from(systemCrypto.randomBytes(SECRET_BYTES)).toString('hex');
}

export async function printNewSecret({ output, settings }: Session): Promise<ExitCode> {
  const secret = newSecret();
  await writeLine(output, settings.json ? JSON.stringify({ secret }) : secret);
  return DONE;
}
