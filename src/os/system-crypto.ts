/** The crypto port on `node:crypto`. */
import { createHash, createHmac, randomBytes, scrypt, timingSafeEqual } from 'node:crypto';
import type { Crypto } from '../ports/crypto.ts';

const SCRYPT_KEY_BYTES = 32;
const SCRYPT_BLOCK_SIZE = 8;

export const systemCrypto: Crypto = {
  randomBytes: (count) => new Uint8Array(randomBytes(count)),
  sha1: (data) => new Uint8Array(createHash('sha1').update(data).digest()),
  sha256: (data) => new Uint8Array(createHash('sha256').update(data).digest()),
  hmac: (key, data) => new Uint8Array(createHmac('sha256', key).update(data).digest()),
  isEqual: (a, b) => a.length === b.length && timingSafeEqual(a, b),
  scrypt: (password, salt, cost) =>
    new Promise((resolve, reject) => {
      const N = 2 ** cost;
      // scrypt needs 128 * N * r bytes and a little more.
      const options = { N, r: SCRYPT_BLOCK_SIZE, p: 1, maxmem: 256 * N * SCRYPT_BLOCK_SIZE };
      scrypt(password, salt, SCRYPT_KEY_BYTES, options, (error, key) =>
        error === null ? resolve(new Uint8Array(key)) : reject(error),
      );
    }),
};
