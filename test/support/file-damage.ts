/** The ways in which disks and people damage a file. */
import type { Random } from '../../src/ports/random.ts';
import type { VirtualFiles } from './virtual-directory.ts';

const SECTOR = 512;
const KINDS = ['flipped', 'zeroed', 'unreadable', 'cut', 'emptied', 'missing', 'older copy'] as const;

/**
 * Damages one file of a disk that no program uses; says what it has done.
 * @param copies what some files held earlier.
 * @param names the files to choose from.
 */
export function damageFile(
  disk: VirtualFiles,
  random: Random,
  copies: ReadonlyMap<string, Uint8Array> = new Map(),
  names: readonly string[] = [...disk.files.keys()],
): string {
  const name = names[random.below(names.length)]!;
  const content = disk.files.get(name)!;
  const at = random.below(Math.max(1, content.bytes.length));
  const kind = KINDS[random.below(KINDS.length)]!;
  if (kind === 'flipped' && content.bytes.length > 0) content.bytes[at]! ^= 1 << random.below(8);
  if (kind === 'zeroed') content.bytes.fill(0, at - (at % SECTOR), at - (at % SECTOR) + SECTOR);
  if (kind === 'unreadable') content.unreadable.add(Math.floor(at / SECTOR));
  if (kind === 'cut') content.bytes = content.bytes.slice(0, at);
  if (kind === 'emptied') content.bytes = new Uint8Array(0);
  if (kind === 'missing') disk.files.delete(name);
  if (kind === 'older copy') content.bytes = copies.get(name)?.slice() ?? content.bytes;
  return `${kind} ${name} at ${at}`;
}
