/** CRC-64 with the Jones polynomial, reflected, as Redis computes it. The two halves are separate, because BigInts are slow. */

const [POLYNOMIAL_HIGH, POLYNOMIAL_LOW] = [0x95ac9329, 0xac4bc9b5];
const [HIGH, LOW] = [new Int32Array(256), new Int32Array(256)];

for (let byte = 0; byte < 256; byte++) {
  let [high, low] = [0, byte];
  for (let bit = 0; bit < 8; bit++) {
    const mask = -(low & 1);
    low = ((low >>> 1) | (high << 31)) ^ (mask & POLYNOMIAL_LOW);
    high = (high >>> 1) ^ (mask & POLYNOMIAL_HIGH);
  }
  [HIGH[byte], LOW[byte]] = [high, low];
}

/** Redis stores the result in little-endian order. @param seed the checksum of the preceding bytes. */
export function crc64(bytes: Uint8Array, seed = 0n): bigint {
  let high = Number(seed >> 32n) | 0;
  let low = Number(seed & 0xffffffffn) | 0;
  for (let at = 0; at < bytes.length; at++) {
    const index = (low ^ bytes[at]!) & 0xff;
    low = ((low >>> 8) | (high << 24)) ^ LOW[index]!;
    high = (high >>> 8) ^ HIGH[index]!;
  }
  return (BigInt(high >>> 0) << 32n) | BigInt(low >>> 0);
}
