/**
 * Members compare digests of their states to detect divergence. These are further checksums, of the parts of a state
 * that the digest omits. The digest itself cannot change, because earlier releases compare it. A checksum is null if it
 * is unknown, because an earlier release has applied a part of the log.
 */
export type ExtraSums = readonly (number | null)[]

/** A storage that keeps such checksums, as that of `sqlite` does. */
export interface ExtraSumsKeeper {
  extraSums(): ExtraSums
  /**
   * One of the checksums is _running_: each command updates it, so it is unknown once a command was applied without
   * that. This is true from then until `resetRunningSum` is called.
   */
  readonly lacksRunningSum: boolean
  /** Restarts the running checksum. All members call it at the same place in the log, so theirs cover the same commands. */
  resetRunningSum(): void
}

/** Returns undefined if the storage keeps no extra checksums. */
export function extraSumsKeeperOf(storage: object): ExtraSumsKeeper | undefined {
  return 'resetRunningSum' in storage ? (storage as ExtraSumsKeeper) : undefined
}

/** Only checksums that both members know are compared. */
export function extraSumsDiffer(a: ExtraSums = [], b: ExtraSums = []): boolean {
  return a.some((sum, at) => {
    const other = b[at] ?? null
    return sum !== null && other !== null && sum !== other
  })
}
