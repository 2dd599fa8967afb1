import { expect, test } from 'vitest'
import { present } from 'synod'
import { putOf, Store } from 'synod/store'

// Programs for the first release (commit 78bc5fe) must still compile and work. These read the store's keys as that
// release allowed. A place is the position of one change in the store's log.

test('a key finds its earlier changes with `last`', () => {
  const store = new Store()
  for (const key of ['a', 'b', 'a', 'a']) store.apply(putOf(Buffer.from(key), Buffer.from('v')))
  const key = present(store.keys.get('a'), 'the key')
  const revisionOf = (place: number): number => store.log.pageOf(place).modRevision(place)

  // The key was put at revisions 2, 4 and 5. `last` returns the newest place in the log that matches, or 0.
  expect(revisionOf(key.last((place) => revisionOf(place) <= 3))).toBe(2)
  expect(key.last(() => true)).toBe(key.newest)
  expect(key.last(() => false)).toBe(0)
})

test('the keys of a store are a map', () => {
  const store = new Store()
  for (const key of ['a', 'b']) store.apply(putOf(Buffer.from(key), Buffer.from('v')))
  const keys: ReadonlyMap<string, { readonly text: string; readonly exists: boolean }> = store.keys

  expect([...keys.keys()]).toEqual(['a', 'b'])
  expect(keys.values().next().value).toMatchObject({ text: 'a', exists: true })
  expect([...keys]).toEqual([...keys.entries()])

  const visited: [string, unknown][] = []
  keys.forEach((key, text) => visited.push([text, key]))
  expect(visited).toEqual(['a', 'b'].map((text) => [text, keys.get(text)]))
})
