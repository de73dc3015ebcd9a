/** Cryptographic primitives as a port. */

export interface Crypto {
  /** Unpredictable bytes, unlike those of the `Random` port. */
  randomBytes(count: number): Uint8Array;
  /** Only for naming scripts and for `redis.sha1hex`: SHA-1 does not resist collisions. */
  sha1(data: Uint8Array): Uint8Array;
  sha256(data: Uint8Array): Uint8Array;
  /** HMAC-SHA-256. */
  hmac(key: Uint8Array, data: Uint8Array): Uint8Array;
  /** Compares in a time that depends only on the lengths. */
  isEqual(a: Uint8Array, b: Uint8Array): boolean;
  /** 32 bytes of scrypt with N = 2^`cost`, r = 8 and p = 1, computed off the event loop. */
  scrypt(password: Uint8Array, salt: Uint8Array, cost: number): Promise<Uint8Array>;
}
