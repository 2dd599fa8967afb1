/**
 * Members compare a checksum of their states, the _digest_, to detect divergence. With some storages, the digest omits
 * parts of the state. It cannot be extended, because members of earlier releases compare it too. Those parts are
 * therefore covered by this list of extra checksums.
 *
 * An item is null if the member does not know that checksum, because an earlier release applied a part of its log.
 */
export type ExtraSums = readonly (number | null)[]

/** A storage that keeps such checksums, as that of `sqlite` does. */
export interface ExtraSumsKeeper {
  extraSums(): ExtraSums
  /**
   * One of the checksums is a _running_ one, which every command updates. An earlier release applies commands without
   * updating it, which makes it unknown. `lacksRunningSum` is true from then until `resetRunningSum` is called.
   */
  readonly lacksRunningSum: boolean
  /**
   * Restarts the running checksum. All members call it at the same place in the log, so theirs cover the same commands.
   */
  resetRunningSum(): void
}

/** Returns undefined if the storage keeps no extra checksums. */
export function extraSumsKeeperOf(storage: object): ExtraSumsKeeper | undefined {
  return 'resetRunningSum' in storage ? (storage as ExtraSumsKeeper) : undefined
}

/** Whether the lists differ at a position where both members know the checksum. */
export function extraSumsDiffer(a: ExtraSums = [], b: ExtraSums = []): boolean {
  return a.some((sum, at) => {
    const other = b[at] ?? null
    return sum !== null && other !== null && sum !== other
  })
}
