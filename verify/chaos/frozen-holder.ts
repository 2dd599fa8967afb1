import { setTimeout as sleep } from 'node:timers/promises'
import { connect, LeaseLost, Rejected } from '@synod/client'
import { clientLock } from './history.ts'

// A client process that acquires a lock on request, and writes until the lock's signal is aborted. FrozenHolders
// freezes and resumes it.

/** A message to the parent. `at` is in milliseconds on the machine's monotonic clock. */
export type HolderReport =
  | { readonly type: 'held' | 'write'; readonly token: number; readonly at: number }
  | { readonly type: 'done' }

/** The TTL of the lock's lease, in seconds. */
const ttl = 2
const writesMax = 200
const pauseMs = 10

const now = (): number => Number(process.hrtime.bigint()) / 1e6

function report(message: HolderReport): void {
  process.send?.(message)
}

async function takeLock(endpoints: readonly string[]): Promise<void> {
  const client = connect(endpoints, { timeout: 3000 })
  try {
    const lock = await client.lock(clientLock, { ttl })
    // Read the signal once, like a program that passes it to other code.
    const { signal, token } = lock
    report({ type: 'held', token, at: now() })

    for (let writes = 0; writes < writesMax; writes++) {
      // Take the time first: if the signal is not aborted afterwards, the lock was held at that time.
      const at = now()
      if (signal.aborted) break
      report({ type: 'write', token, at })
      await sleep(pauseMs)
      // A response that arrives while the process is frozen wakes it before its timers do.
      await client.get(lock.key)
    }

    await lock.release()
  } catch (error) {
    // These errors are expected while members are killed. A lock that is not released expires with its lease.
    if (!(error instanceof Rejected) && !(error instanceof LeaseLost)) throw error
  } finally {
    client.close()
  }

  report({ type: 'done' })
}

process.on('message', (endpoints: readonly string[]) => void takeLock(endpoints))
