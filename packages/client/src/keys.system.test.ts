import { expect, test } from 'vitest'
import { formatEntries, startWithNamespace } from '../test/fixtures/client/namespace-clients.ts'

// Reads and writes return what their options ask for. The client `kv` is in the namespace `ns/`, so it sees the key
// `ns/a` as `a`. `replaceAllKeys` takes full keys, gives each the value `v`, and returns the revision of that write.

test('pages come from one revision, whatever is written meanwhile', async () => {
  const { kv, replaceAllKeys } = await startWithNamespace()
  const revision = await replaceAllKeys('ns/a', 'ns/a\0', 'ns/b', 'ns/c', 'ns/d', 'other')

  const seen: string[][] = []
  for await (const page of kv.pages({ prefix: '' }, { size: 2 })) {
    expect(page).toMatchObject({ revision, count: 5 })
    seen.push(formatEntries(page.entries))
    await kv.transaction({ do: [{ delete: 'c' }, { put: 'd', value: 'new' }, { put: 'e', value: 'new' }] })
  }

  expect(seen).toEqual([['a=v', 'a\0=v'], ['b=v', 'c=v'], ['d=v']])

  // That revision can still be read in pages.
  const old = await kv.pages({ from: 'c' }, { revision, keysOnly: true }).next()
  expect(old.value?.revision).toBe(revision)
  expect(formatEntries(old.value?.entries)).toEqual(['c=', 'd='])
})

test('an empty range yields one empty page', async () => {
  const { kv } = await startWithNamespace()
  const { value } = await kv.pages({ prefix: 'none' }).next()

  expect(value).toMatchObject({ entries: [], count: 0 })
})

test('a page size of 0 is rejected', async () => {
  const { kv } = await startWithNamespace()
  await expect(kv.pages('a', { size: 0 }).next()).rejects.toThrow('`size` must be an integer of at least 1')
})

test('keys are read without their values', async () => {
  const { kv, replaceAllKeys } = await startWithNamespace()
  await replaceAllKeys('ns/a', 'ns/b')

  expect(formatEntries((await kv.list({ prefix: '' }, { keysOnly: true })).entries)).toEqual(['a=', 'b='])

  const read = await kv.transaction({ do: [{ get: 'a', keysOnly: true }] })
  expect(read.answers).toMatchObject([{ entries: [{ key: 'a', value: '' }] }])
})

test('keys are counted, now or at an earlier revision', async () => {
  const { kv, replaceAllKeys } = await startWithNamespace()
  const revision = await replaceAllKeys('ns/a', 'ns/b')
  await kv.delete('a')

  expect(await kv.count({ prefix: '' })).toBe(1)
  expect(await kv.count({ prefix: '' }, { revision })).toBe(2)
})

test('writes, transactions and watches report previous entries only when asked to', async () => {
  const { kv, replaceAllKeys } = await startWithNamespace()
  const revision = await replaceAllKeys('ns/a', 'ns/b')

  expect((await kv.put('a', '1', { previous: true })).previous).toMatchObject({ key: 'a', value: 'v' })
  expect((await kv.put('c', '1', { previous: true })).previous).toBeUndefined()
  expect((await kv.put('a', '2')).previous).toBeUndefined()

  const { answers } = await kv.transaction({
    do: [
      { put: 'a', value: '3', previous: true },
      { delete: 'b', previous: true },
    ],
  })
  expect(answers).toMatchObject([{ previous: { key: 'a', value: '2' } }, { previous: [{ key: 'b' }] }])

  const deletion = await kv.delete({ prefix: '' }, { previous: true })
  expect(formatEntries(deletion.previous)).toEqual(['a=3', 'c=1'])

  // The watch replays the four changes to the key a.
  const seen: (string | undefined)[] = []
  for await (const { changes } of kv.watch('a', { from: revision + 1, previous: true })) {
    seen.push(...changes.map(({ previous }) => previous && `${previous.key}=${previous.value}`))
    if (seen.length === 4) break
  }
  expect(seen).toEqual(['a=v', 'a=1', 'a=2', 'a=3'])
})

test('puts and conditions accept a lease or its ID', async () => {
  const { kv } = await startWithNamespace()
  const lease = await kv.lease(600)

  await kv.put('a', '', { lease })
  await kv.put('b', '', { lease: lease.id })
  await kv.transaction({ if: [{ key: 'a', lease }], do: [{ put: 'c', value: '', lease }] })
  expect(await kv.count({ prefix: '' })).toBe(3)

  await lease.release()
  expect(await kv.count({ prefix: '' })).toBe(0)
})

test('a lease of another type is rejected', async () => {
  const { kv } = await startWithNamespace()
  await expect(kv.put('a', '', { lease: 10 as never })).rejects.toThrow('lease must be a Lease or its bigint ID')
})
