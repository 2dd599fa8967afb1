import { afterAll, beforeAll, expect, test } from 'vitest'
import { OneNode } from '../../server/test/fixtures/one-node.ts'
import { connect } from './api/index.ts'
import type { Client, Entry, Keys } from './api/index.ts'

// Goal: reads and writes return what their options ask for, and nothing crosses the border of a namespace. Method: one
// member, with a client in a namespace and a client that sees all keys.

const node = new OneNode()
/** Sees all keys. */
let root: Client
/** Sees only the namespace `ns/`. */
let kv: Client
beforeAll(async () => {
  await node.start()
  root = connect(node.url)
  kv = connect(node.url, { namespace: 'ns/' })
})
afterAll(async () => {
  for (const client of [root, kv]) client.close()
  await node.stop()
})

function texts(entries: readonly Entry[] = []): string[] {
  return entries.map(({ key, value }) => `${key}=${value}`)
}

/** Replaces all keys with these, each with the value `v`. Returns the revision of that write. */
async function reset(...keys: string[]): Promise<number> {
  await root.delete({ prefix: '' })
  const { revision } = await root.transaction({ do: keys.map((put) => ({ put, value: 'v' })) })
  return revision
}

test('pages come from one revision, whatever is written meanwhile', async () => {
  const revision = await reset('ns/a', 'ns/a\0', 'ns/b', 'ns/c', 'ns/d', 'other')

  const seen: string[][] = []
  for await (const page of kv.pages({ prefix: '' }, { size: 2 })) {
    expect(page).toMatchObject({ revision, count: 5 })
    seen.push(texts(page.entries))
    await kv.transaction({ do: [{ delete: 'c' }, { put: 'd', value: 'new' }, { put: 'e', value: 'new' }] })
  }

  expect(seen).toEqual([['a=v', 'a\0=v'], ['b=v', 'c=v'], ['d=v']])

  // That revision can still be read in pages.
  const old = await kv.pages({ from: 'c' }, { revision, keysOnly: true }).next()
  expect(old.value?.revision).toBe(revision)
  expect(texts(old.value?.entries)).toEqual(['c=', 'd='])
})

test('an empty range yields one empty page', async () => {
  const { value } = await kv.pages({ prefix: 'none' }).next()

  expect(value).toMatchObject({ entries: [], count: 0 })
})

test('a page size of 0 is rejected', async () => {
  await expect(kv.pages('a', { size: 0 }).next()).rejects.toThrow('`size` must be an integer of at least 1')
})

test('keys are read without their values', async () => {
  await reset('ns/a', 'ns/b')

  expect(texts((await kv.list({ prefix: '' }, { keysOnly: true })).entries)).toEqual(['a=', 'b='])

  const read = await kv.transaction({ do: [{ get: 'a', keysOnly: true }] })
  expect(read.answers).toMatchObject([{ entries: [{ key: 'a', value: '' }] }])
})

test('keys are counted, now or at an earlier revision', async () => {
  const revision = await reset('ns/a', 'ns/b')
  await kv.delete('a')

  expect(await kv.count({ prefix: '' })).toBe(1)
  expect(await kv.count({ prefix: '' }, { revision })).toBe(2)
})

test('writes, transactions and watches report previous entries only when asked to', async () => {
  const from = (await reset('ns/a', 'ns/b')) + 1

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

  expect(texts((await kv.delete({ prefix: '' }, { previous: true })).previous)).toEqual(['a=3', 'c=1'])

  // The watch replays the four changes to the key a.
  const seen: (string | undefined)[] = []
  for await (const { changes } of kv.watch('a', { from, previous: true })) {
    seen.push(...changes.map(({ previous }) => previous && `${previous.key}=${previous.value}`))
    if (seen.length === 4) break
  }
  expect(seen).toEqual(['a=v', 'a=1', 'a=2', 'a=3'])
})

test('puts and conditions accept a lease or its ID', async () => {
  await reset()
  const lease = await kv.lease(600)

  await kv.put('a', '', { lease })
  await kv.put('b', '', { lease: lease.id })
  await kv.transaction({ if: [{ key: 'a', lease }], do: [{ put: 'c', value: '', lease }] })
  expect(await kv.count({ prefix: '' })).toBe(3)

  await lease.release()
  expect(await kv.count({ prefix: '' })).toBe(0)
})

test('a lease of another type is rejected', async () => {
  await expect(kv.put('a', '', { lease: 10 as never })).rejects.toThrow('lease must be a Lease or its bigint ID')
})

test('no range reaches outside its namespace', async () => {
  // These keys sort just before and after those of the namespace. `ns/` itself would be its empty key.
  const outside = ['a', 'ns', 'ns/', 'ns0', 'z']
  // An end of '\0' means that the range has no end.
  const ranges: Keys[] = [{ prefix: '' }, { from: '' }, { from: 'a', to: '\0' }, { from: '', to: 'zz' }]

  for (const keys of ranges) {
    const from = await reset(...outside, 'ns/a', 'ns/z')

    expect(texts((await kv.list(keys)).entries)).toEqual(['a=v', 'z=v'])
    for await (const { changes } of kv.watch(keys, { from })) {
      expect(texts(changes)).toEqual(['a=v', 'z=v'])
      break
    }

    const { answers } = await kv.transaction({ do: [{ get: keys }, { delete: keys }] })
    expect(answers).toMatchObject([{ entries: [{ key: 'a' }, { key: 'z' }] }, { deleted: 2 }])
    expect(await kv.delete(keys)).toMatchObject({ deleted: 0 })
  }

  // The prefix 0xff has no upper end either. The keys `ns0` and `z` still exist, and must not be counted.
  expect(await kv.count({ prefix: Uint8Array.of(0xff) })).toBe(0)
})

test("a transaction's conditions and operations stay in their namespace", async () => {
  await reset('a')

  const { succeeded } = await kv.transaction({ if: [{ key: 'a', exists: true }], else: [{ put: 'b', value: 'v' }] })

  expect(succeeded).toBe(false)
  expect(await root.count('ns/b')).toBe(1)
})

test('an empty key is rejected, although it would be valid with the prefix', async () => {
  await expect(kv.put('', 'v')).rejects.toThrow('a key must not be empty')
})

test('a namespace must be a string', () => {
  expect(() => connect(node.url, { namespace: 1 as never })).toThrow('`namespace` must be a string')
})

test('locks, elections and registrations stay in their namespace', async () => {
  await reset()
  await using leader = await kv.campaign('E', 'inside')
  await using _ = await kv.register('service', 'here')

  expect((await root.list({ prefix: '' })).entries.map(({ key }) => key)).toEqual([`ns/${leader.key}`, 'ns/service'])
  expect((await kv.transaction({ if: [{ key: leader.key, exists: true }] })).succeeded).toBe(true)
  expect((await kv.leaders('E').next()).value).toBe('inside')
  expect((await root.leaders('E', { vacancies: true }).next()).value).toBeUndefined()
  // The election's leader holds the lock of the same name.
  expect(await kv.tryLock('E')).toBeUndefined()
})

test("put accepts the names of etcd's flags, as earlier releases did", async () => {
  await using lease = await kv.lease()
  const put = async (value: string, flags: object): Promise<unknown> => kv.put('flags', value, flags)

  await put('first', { lease })

  expect(await put('second', { ignoreLease: true, prevKv: true })).toMatchObject({ previous: { value: 'first' } })
  expect(await kv.get('flags')).toMatchObject({ value: 'second', lease: lease.id })

  await put('', { ignoreValue: true })
  expect(await kv.get('flags')).toMatchObject({ value: 'second', version: 3 })
})
