import { prefixEnd } from '@synod/client/internal/cluster'
import { readRangeResponse, writeRange } from 'synod/internal/wire'
import { rangeOf } from 'synod/internal/store'
import type { KeyValue } from 'synod/internal/store'
import type { Client } from '../client.ts'

/**
 * The limits on the number of keys in a page. etcd counts all remaining keys for each page, so small pages are slow.
 * But many large values would make a response too big, so the number adapts to give about `pageBytes`.
 */
const pageKeys = { least: 100, most: 1000 } as const
const pageBytes = 4 * 1024 * 1024

/**
 * Reads all keys with the prefix in key order, at one revision, for `synod make-mirror` and `synod compare`. Each page
 * has the whole command timeout. Throws if the cluster is replaced meanwhile, as by a restore.
 */
export async function* keyPages(
  client: Client,
  prefix: Uint8Array,
): AsyncGenerator<{ readonly kvs: readonly KeyValue[]; readonly revision: number }, void> {
  const rangeEnd = prefixEnd(prefix)
  // The API has no empty key, so a zero byte is the first one.
  let key = prefix.length === 0 ? Uint8Array.of(0) : prefix
  // 0 reads the latest revision. The first page then fixes the revision for all later ones.
  let revision = 0
  let limit: number = pageKeys.least
  // A timeline is one history of revisions. `timelines.checking` inspects each response, and sets `timeline.end` to an
  // error if the response shows that the cluster was replaced.
  const timeline = client.timelines.current

  for (;;) {
    const request = rangeOf(key, { rangeEnd, revision, limit })
    client.startClock()
    const read = client.timelines.checking(readRangeResponse)
    const page = await client.ask('/etcdserverpb.KV/Range', (out) => writeRange(out, request), read)
    if (timeline.end !== undefined) throw timeline.end

    revision ||= page.header.revision
    yield { kvs: page.kvs, revision }

    const last = page.kvs.at(-1)
    if (!page.more || last === undefined) return

    // Continue right after the last key, with as many keys as would have made this page `pageBytes` large.
    key = Buffer.concat([last.key, Uint8Array.of(0)])
    const bytes = page.kvs.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 0)
    const keysThatFit = Math.floor((limit * pageBytes) / bytes)
    limit = Math.max(pageKeys.least, Math.min(pageKeys.most, keysThatFit))
  }
}
