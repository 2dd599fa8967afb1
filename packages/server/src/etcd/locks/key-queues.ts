/** How many keys the waiters may scan per tick while they search for their predecessors. */
const scannedKeysPerTick = 50_000

interface Place {
  readonly key: Uint8Array
}

/**
 * What this member's lock and election calls share. Each call has a place (`QueuePlace`) in a queue of keys, and two
 * calls with the same name and lease have the same key. This class tracks which of them is responsible for the key, and
 * spreads the scans of long queues over several ticks.
 */
export class KeyQueues {
  /** The newest call for each key. It inherits the key from any older call. */
  private readonly newest = new Map<string, Place>()
  /** The scans that wait for their tick, each with the number of keys that it will read. */
  private readonly scans: { readonly keys: number; readonly run: () => void }[] = []

  /** Makes this call responsible for its key, in place of any older call. */
  claim(place: Place): void {
    this.newest.set(textOf(place.key), place)
  }

  /** Whether no later call has asked for the same key. */
  isNewest(place: Place): boolean {
    return (this.newest.get(textOf(place.key)) ?? place) === place
  }

  release(place: Place): void {
    if (this.isNewest(place)) this.newest.delete(textOf(place.key))
  }

  /**
   * Runs a scan of this many keys in a later tick. Thousands of waiters may join a queue with one command, and scanning
   * it for all of them at once would block the member for seconds.
   */
  scanLater(keys: number, run: () => void): void {
    this.scans.push({ keys, run })
    if (this.scans.length === 1) setImmediate(() => this.runScans())
  }

  private runScans(): void {
    let count = 0
    let scanned = 0
    for (const { keys, run } of this.scans) {
      run()
      count++
      scanned += keys
      if (scanned >= scannedKeysPerTick) break
    }

    this.scans.splice(0, count)
    if (this.scans.length > 0) setImmediate(() => this.runScans())
  }
}

function textOf(key: Uint8Array): string {
  return Buffer.from(key).toString('latin1')
}
