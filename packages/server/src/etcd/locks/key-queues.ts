/** How many keys all scans together may read in one tick of the event loop. */
const scannedKeysPerTick = 50_000

/** A lock or election call, with the key that represents it in its queue. */
interface QueuedCall {
  readonly key: Uint8Array
}

/**
 * The state that this member's lock and election calls share. Each such call puts a key into a queue, and waits until
 * the key is first. This class helps with two things:
 *
 * - A key consists of the lock's name and the client's lease, so a client that retries has two calls with the same key.
 *   Only the newest call is responsible for the key. An older call that is canceled must not delete it.
 * - A call scans its queue to find the key before its own. Thousands of calls may join a queue at once, and all their
 *   scans together would block the member for seconds, so the scans are spread over several ticks.
 */
export class KeyQueues {
  /** The newest call for each key. */
  private readonly newest = new Map<string, QueuedCall>()
  /** The scans that wait for their tick. */
  private readonly scans: { readonly keyCount: number; readonly run: () => void }[] = []

  /** Makes this call responsible for its key, in place of any older call. */
  claim(call: QueuedCall): void {
    this.newest.set(textOf(call.key), call)
  }

  /** Whether no other call is responsible for this call's key. */
  isNewest(call: QueuedCall): boolean {
    const responsible = this.newest.get(textOf(call.key))
    return responsible === undefined || responsible === call
  }

  /** Ends this call's responsibility for its key, unless a newer call has taken it over. */
  release(call: QueuedCall): void {
    if (this.isNewest(call)) this.newest.delete(textOf(call.key))
  }

  /** Calls `run`, which will read `keyCount` keys, in a later tick. */
  scanLater(keyCount: number, run: () => void): void {
    this.scans.push({ keyCount, run })
    // If the list was not empty, `runScans` is already scheduled.
    if (this.scans.length === 1) setImmediate(() => this.runScans())
  }

  private runScans(): void {
    let finishedScans = 0
    let scannedKeys = 0
    for (const { keyCount, run } of this.scans) {
      run()
      finishedScans++
      scannedKeys += keyCount
      if (scannedKeys >= scannedKeysPerTick) break
    }

    this.scans.splice(0, finishedScans)
    if (this.scans.length > 0) setImmediate(() => this.runScans())
  }
}

function textOf(key: Uint8Array): string {
  return Buffer.from(key).toString('latin1')
}
