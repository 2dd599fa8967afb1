import { collectGarbage } from '../../base/garbage.ts'

/** A smaller gain is not worth a collection. */
const freedBytesMin = 32 * 2 ** 20
/** No collection is forced on a larger heap, because it would block the member for too long. */
const heapBytesMax = 128 * 2 ** 20

/**
 * Returns memory to the system after the store has shrunk by a third. The store's arrays are freed only by a full
 * garbage collection. V8 does not start one in a member that has become idle, so this class forces it.
 */
export class MemoryRelease {
  private readonly collect: () => void
  /** The store's largest size since the last collection. */
  private peakBytes = 0
  /** The store's size at the last check. */
  private lastBytes = 0

  constructor(collect: () => void = () => collectGarbage(heapBytesMax)) {
    this.collect = collect
  }

  /** Called periodically. Collects garbage if the store has lost enough since its peak, and has stopped shrinking. */
  check(storeBytes: number): void {
    const isShrinking = storeBytes < this.lastBytes
    this.lastBytes = storeBytes
    this.peakBytes = Math.max(this.peakBytes, storeBytes)

    // The store has shrunk by a third when the freed bytes are half of what remains.
    const freedBytes = this.peakBytes - storeBytes
    const isWorthwhile = freedBytes >= Math.max(freedBytesMin, storeBytes / 2)
    if (isShrinking || !isWorthwhile) return

    this.peakBytes = storeBytes
    this.collect()
  }
}
