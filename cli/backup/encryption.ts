/** The encryption of a backup file: AES-256-GCM per block, under a key that is derived for that file alone. */
import { createCipheriv, createDecipheriv, hkdfSync } from 'node:crypto';
import { KvError } from '../../src/base/errors.ts';
import { readSecretFile } from '../../src/os/secret-file.ts';
import { UsageError } from '../usage-error.ts';
import { KEY_CHECK_BYTES } from './layout.ts';

const ALGORITHM = 'aes-256-gcm';
const KEY_BYTES = 32;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/**
 * Reads the file of `--key-file`. Resolves with undefined if there is no path.
 * @throws UsageError if the file is unreadable or holds no usable key.
 */
export async function readKeyFile(path: string | undefined): Promise<string | undefined> {
  if (path === undefined) return undefined;
  try {
    return (await readSecretFile(path, 'backup key'))[0];
  } catch (error) {
    throw error instanceof KvError ? new UsageError(error.message, { cause: error }) : error;
  }
}

/** The cipher key of a file, and the value in its preamble that tells a wrong key from damage. */
export function deriveKey(key: string, salt: Uint8Array): { fileKey: Buffer; keyCheck: Buffer } {
  // A backup key is long and random, so it needs no slow password hash.
  const derived = Buffer.from(hkdfSync('sha256', key, salt, 'quoral backup 1', KEY_BYTES + KEY_CHECK_BYTES));
  return { fileKey: derived.subarray(0, KEY_BYTES), keyCheck: derived.subarray(KEY_BYTES) };
}

/** Encrypts or decrypts the blocks of one file, in order. A block's position is its nonce, so it cannot be moved. */
export class BlockCipher {
  readonly #fileKey: Buffer;
  readonly #parameters: Uint8Array;
  #blocks = 0n;

  /** `parameters` are those of the preamble. Each block authenticates them. */
  constructor(fileKey: Buffer, parameters: Uint8Array) {
    this.#fileKey = fileKey;
    this.#parameters = parameters;
  }

  encrypt(type: number, plain: Uint8Array): Buffer {
    const cipher = createCipheriv(ALGORITHM, this.#fileKey, this.#nextNonce());
    cipher.setAAD(this.#associatedData(type));
    return Buffer.concat([cipher.update(plain), cipher.final(), cipher.getAuthTag()]);
  }

  /** Undefined if the block is not authentic. */
  decrypt(type: number, payload: Uint8Array): Buffer | undefined {
    if (payload.length < TAG_BYTES) return undefined;
    const decipher = createDecipheriv(ALGORITHM, this.#fileKey, this.#nextNonce());
    decipher.setAAD(this.#associatedData(type));
    decipher.setAuthTag(payload.subarray(-TAG_BYTES));
    const plain = decipher.update(payload.subarray(0, -TAG_BYTES));
    try {
      decipher.final();
    } catch {
      return undefined;
    }
    return plain;
  }

  #associatedData(type: number): Buffer {
    return Buffer.concat([this.#parameters, Uint8Array.of(type)]);
  }

  #nextNonce(): Buffer {
    const nonce = Buffer.alloc(NONCE_BYTES);
    nonce.writeBigUInt64BE(this.#blocks++, NONCE_BYTES - 8);
    return nonce;
  }
}
