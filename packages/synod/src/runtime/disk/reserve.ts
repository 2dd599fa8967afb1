/**
 * The _reserve_ is the free space that a member keeps on its volume, because it can only stop if its journal finds none.
 *
 * @module
 */
import type { Volume } from './volume.ts'

/**
 * The reserve exceeds the journal's largest size, so deletions always find room. It also covers the differences between
 * members whose volumes are equal.
 */
const reserve = { bytesMax: 512 * 2 ** 20, shareOfVolume: 1 / 4 }
/** Nothing may use this share of the reserve. A restart needs it, and so do members whose logs are longer. */
const lastShare = 1 / 3
/** A temporary file leaves this share of its own size to others. So the largest one fails first, and alone. */
const shareForOthers = 1 / 4

/** What a temporary file is about to take. */
export interface Growth {
  /** Its size so far. */
  readonly heldBytes: number
  readonly moreBytes: number
  /** True only for a write that does not enlarge the database. */
  readonly mayUseReserve: boolean
}

export function reserveOn({ totalBytes }: Volume): number {
  return Math.min(reserve.bytesMax, totalBytes * reserve.shareOfVolume)
}

/** Returns how much of the volume must stay free. */
export function keptFreeOn(volume: Volume, mayUseReserve: boolean): number {
  return reserveOn(volume) * (mayUseReserve ? lastShare : 1)
}

export function hasRoomFor({ heldBytes, moreBytes, mayUseReserve }: Growth, volume: Volume): boolean {
  const bytesForOthers = Math.min((heldBytes + moreBytes) * shareForOthers, reserveOn(volume))
  return volume.freeBytes - moreBytes >= keptFreeOn(volume, mayUseReserve) + bytesForOthers
}
