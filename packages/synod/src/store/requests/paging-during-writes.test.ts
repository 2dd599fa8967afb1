import { expect, test } from 'vitest'
import { bytes, text } from '../../../test/fixtures/store/store-readings.ts'
import { putOf, rangeOf, Store, type OperationResult } from '../index.ts'

// A client reads a large range in pages, all at the revision of the first page. The range from `key` to `kez` has all
// keys that start with `key`.

test('paging at one revision gives exact counts and misses nothing while others write', () => {
  const store = new Store()
  const put = (key: string): OperationResult => store.apply(putOf(bytes(key), bytes('v')))
  for (let i = 0; i < 2000; i++) put(`key${String(i).padStart(5, '0')}`)
  const revision = store.revision

  const seen: string[] = []
  let from = 'key'
  let hasMore = true
  while (hasMore) {
    const page = store.range(rangeOf(bytes(from), { rangeEnd: bytes('kez'), limit: 300, revision, keysOnly: true }))
    if (page.type === 'error') throw new Error(page.message)

    // `count` ignores the limit, so it is the number of original keys from this page on.
    expect(page.count).toBe(2000 - seen.length)
    seen.push(...page.kvs.map((kv) => text(kv.key)))
    hasMore = page.more
    // Appending a zero byte gives the very next key.
    from = `${seen.at(-1)}\0`

    // Between the pages, other clients add keys among the original ones, and delete the end of the range. The first
    // deletion begins at `key00300`, and so removes all keys that are still to be read. If a page were read at the
    // current revision, it would miss them.
    for (let i = 0; i < 100; i++) put(`key${String(i * 7).padStart(5, '0')}x${seen.length}`)
    store.apply({ type: 'deleteRange', key: bytes(`key00${seen.length}`), rangeEnd: bytes('kez'), prevKv: false })
  }

  expect(seen).toHaveLength(2000)
  expect(new Set(seen).size).toBe(2000)
})
