/** The crypto port for virtual nodes. scrypt is cheap, and takes virtual time instead of real time. */
import { scryptSync } from 'node:crypto';
import { systemCrypto } from '../../src/os/system-crypto.ts';
import type { Clock } from '../../src/ports/clock.ts';
import type { Crypto } from '../../src/ports/crypto.ts';

export const VIRTUAL_SCRYPT_MS = 50;

export function virtualCrypto(clock: Pick<Clock, 'setTimer'>): Crypto {
  return {
    ...systemCrypto,
    scrypt: (password, salt) => {
      const hash = new Uint8Array(scryptSync(password, salt, 32, { N: 2 }));
      return new Promise((resolve) => void clock.setTimer(VIRTUAL_SCRYPT_MS, () => resolve(hash)));
    },
  };
}
