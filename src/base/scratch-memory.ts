/**
 * Counts the temporary memory of the command that is running. Like the work meter, an account is current only during one
 * synchronous call. Whatever a command still holds at its end is released then.
 */

/** Receives each change, in bytes. It may throw a KvError at an increase. */
export type ScratchAccount = (bytes: number) => void;

/** What a string takes in an array, besides its characters. */
export const STRING_BYTES = 40;

let current: ScratchAccount | undefined;

/** @returns the account that was current, which the caller must restore. */
export function swapScratchAccount(account: ScratchAccount | undefined): ScratchAccount | undefined {
  const outer = current;
  current = account;
  return outer;
}

/** Without an account, a command must keep to fixed limits. */
export function isScratchCounted(): boolean {
  return current !== undefined;
}

/** Call it before the memory is used. @throws KvError */
export function holdScratch(bytes: number): void {
  current?.(bytes);
}

export function releaseScratch(bytes: number): void {
  current?.(-bytes);
}
