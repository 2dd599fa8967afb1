/**
 * Members compare digests of their states to detect divergence. These are further checksums, of the parts of a state
 * that the digest omits. The digest itself cannot change, because earlier releases compare it. A checksum is null if it
 * is unknown, because an earlier release has applied a part of the log.
 */
export type ExtraSums = readonly (number | null)[]

/** A storage that keeps such checksums, as that of `sqlite` does. */
export interface ExtraSumsKeeper {
  extraSums(): ExtraSums
  /** Whether a running checksum is unknown until `resetRunningSum` is called. */
  readonly lacksRunningSum: boolean
  /** Called at the same place in the log on every member, so all known checksums cover the same commands. */
  resetRunningSum(): void
}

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
