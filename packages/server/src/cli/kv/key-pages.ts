import { prefixEnd } from '@synod/client/internal/cluster'
import { readRangeResponse, writeRange } from 'synod/internal/wire'
import { rangeOf } from 'synod/internal/store'
import type { KeyValue } from 'synod/internal/store'
import type { Client } from '../client.ts'

// etcd counts all remaining keys for each page, so many small pages are slow. But a page with many large values would
// make the response too big. So the number of keys in a page adapts to their size, within these limits.
const keysPerPageMin = 100
const keysPerPageMax = 1000
const targetPageBytes = 4 * 1024 * 1024

interface KeyPage {
  readonly kvs: readonly KeyValue[]
  /** The revision at which the keys were read. It is the same for all pages. */
  readonly revision: number
}

/**
 * Reads all keys with the prefix in key order, at one revision, for `synod make-mirror` and `synod compare`. Throws if
 * the cluster is replaced meanwhile, as by a restore.
 */
export async function* keyPages(client: Client, prefix: Uint8Array): AsyncGenerator<KeyPage, void> {
  const rangeEnd = prefixEnd(prefix)
  // The API has no empty key, so the lowest possible key is a single zero byte.
  let firstKey = prefix.length === 0 ? Uint8Array.of(0) : prefix
  // The first page is read at revision 0, which means the latest. Its response fixes the revision for all later pages.
  let revision = 0
  let limit = keysPerPageMin

  // After a restore, the same revision number may stand for other data, so the pages would not fit together. The client
  // calls one unbroken history of revisions a timeline. Remember the one in which the reading begins.
  const timeline = client.timelines.current

  for (;;) {
    const request = rangeOf(firstKey, { rangeEnd, revision, limit })
    // Restart the command's timeout, so that it limits each page and not the whole reading.
    client.startClock()

    // If the response shows that the cluster was replaced, this decoder sets `timeline.end` to an error that says so.
    const decodeAndCheck = client.timelines.checking(readRangeResponse)
    const page = await client.ask('/etcdserverpb.KV/Range', (out) => writeRange(out, request), decodeAndCheck)
    if (timeline.end !== undefined) throw timeline.end

    revision ||= page.header.revision
    yield { kvs: page.kvs, revision }

    const last = page.kvs.at(-1)
    if (!page.more || last === undefined) return

    // Appending a zero byte gives the lowest key that comes after the last one.
    firstKey = Buffer.concat([last.key, Uint8Array.of(0)])
    limit = nextLimit(limit, page.kvs)
  }
}

/** The number of keys for the next page, assuming that they are as large as `kvs`, a full page of `limit` keys. */
function nextLimit(limit: number, kvs: readonly KeyValue[]): number {
  const pageBytes = kvs.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 0)
  const keysThatFit = Math.floor((limit * targetPageBytes) / pageBytes)
  return Math.max(keysPerPageMin, Math.min(keysPerPageMax, keysThatFit))
}
