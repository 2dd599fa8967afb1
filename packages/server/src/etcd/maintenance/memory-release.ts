import { collectGarbage } from '../../base/garbage.ts'

/** A smaller gain is not worth a collection. */
const freedBytesMin = 32 * 2 ** 20
/** No collection is forced on a larger heap, because it would block the member for too long. */
const heapBytesMax = 128 * 2 ** 20

/**
 * Returns memory to the system after the store has shrunk by a third. Its arrays are freed only by a full garbage
 * collection, which V8 does not start in a member that has become idle.
 */
export class MemoryRelease {
  private readonly collect: () => void
  /** The store's largest size since the last collection, and its size at the last check. */
  private peakBytes = 0
  private lastBytes = 0

  constructor(collect: () => void = () => collectGarbage(heapBytesMax)) {
    this.collect = collect
  }

  /** Called periodically. Waits until the store has stopped shrinking. */
  check(storeBytes: number): void {
    const isShrinking = storeBytes < this.lastBytes
    this.lastBytes = storeBytes
    this.peakBytes = Math.max(this.peakBytes, storeBytes)

    // The store has shrunk by a third when the freed bytes are half of what remains.
    const freedBytes = this.peakBytes - storeBytes
    if (isShrinking || freedBytes < Math.max(freedBytesMin, storeBytes / 2)) return

    this.peakBytes = storeBytes
    this.collect()
  }
}
