import { CachedBundle } from '../code-cache/cached-bundle.ts'
import { collectGarbage } from '../../base/garbage.ts'
import { adaptHeapGrowth } from './heap-growth.ts'
import type { ServerLogger } from './logging.ts'

// The adjustments to garbage collection that a member's process makes shortly after it starts.

/**
 * Lets the heap grow further between full collections. With V8's own limits, those would take nearly half of a
 * follower's CPU time.
 *
 * This changes a V8 flag, and V8 then rejects the cached compiled code of every module that is loaded later. So wait a
 * second, until the modules are loaded, and save the code cache just before the change. By then, the cache also has the
 * code for an election and for the first requests.
 */
export function collectLessOften(log: ServerLogger): void {
  setTimeout(() => {
    void CachedBundle.running?.save(log)
    adaptHeapGrowth()
  }, 1000).unref()
}

/**
 * The collection after startup waits this long, so that it does not delay the first election and the first requests.
 */
const startupCollectionDelayMs = 2000
/** That collection is skipped if the heap is larger than this, because its pause would be noticeable. */
const startupCollectionHeapMax = 32 * 2 ** 20

/**
 * Collects garbage once, soon after startup. Recovery has read whole journal files into memory, and an idle member
 * allocates too little to trigger the collection that would free them.
 */
export function collectAfterStartup(): void {
  setTimeout(() => collectGarbage(startupCollectionHeapMax), startupCollectionDelayMs).unref()
}
