/** Real keys whose hashes collide. */

/** They share their slot and the low half of their hash, as some of any ten million keys do. */
export const SAME_LOW_HALF = ['user:03387505', 'user:06652832'] as const;

/** They share all 64 bits. Their last eight bytes were computed by running xxHash64 backwards. */
export const SAME_HASH = [
  'hot0',
  'hot0ba06ByCUbv9B',
  'cold782bJVuPrQLA',
  'growing00000a9ccC6Y98QLJ',
] as const;
