import { expect, test, vi } from 'vitest'
import type { OneNode } from '../../../server/test/fixtures/one-node.ts'
import { startedNode } from '../../../server/test/fixtures/started-node.ts'
import { connectForTest } from '../../test/fixtures/client/connect-for-test.ts'
import type { Changes, Client } from '../api/index.ts'

// A mirror is a client's in-memory copy of a range of keys, which a watch keeps up to date.
//
// Goal: a mirror always shows its range at one revision, and throws once it no longer follows the range. Method: one
// member, whose history is compacted between the mirror's calls.

function client({ url }: OneNode): Client {
  return connectForTest(url, { namespace: 'ns/' })
}

/** Compacts the member's history up to its current revision. */
function compact({ etcd: { member } }: OneNode): Promise<void> {
  return new Promise((resolve, reject) => {
    const context = { applied: () => resolve(), readable: () => {}, failed: reject }
    member.submit({ type: 'compact', revision: member.store.revision, physical: false }, context)
  })
}

/** Formats each change as text, such as `put a: [old] -> [new]`. */
function described({ changes }: Changes): string[] {
  return changes.map(({ type, key, value, previous }) => `${type} ${key}: [${previous?.value ?? ''}] -> [${value}]`)
}

test('a mirror applies each transaction as a whole', async () => {
  const kv = client(await startedNode())
  await kv.put('b', '1')
  const batches: string[][] = []
  await using mirror = await kv.mirror({ prefix: '' }, { onChange: (batch) => batches.push(described(batch)) })
  const before = mirror.list()

  const { revision } = await kv.transaction({
    do: [{ put: 'c', value: '2' }, { put: 'a', value: '2' }, { delete: 'b' }],
  })

  await expect.poll(() => mirror.revision).toBe(revision)
  expect(batches).toEqual([['put c: [] -> [2]', 'put a: [] -> [2]', 'delete b: [1] -> []']])
  // A list that was returned earlier does not change.
  expect(before).toMatchObject([{ key: 'b' }])
  expect(mirror.list()).toMatchObject([{ key: 'a' }, { key: 'c' }])
})

test('a mirror keeps binary keys apart, although they decode to the same text', async () => {
  const kv = client(await startedNode())
  await using mirror = await kv.mirror({ prefix: '' })

  for (const byte of [0xfe, 0xff]) await kv.put(Uint8Array.of(byte), String(byte))

  await expect.poll(() => mirror.list().length).toBe(2)
  expect(mirror.get(Uint8Array.of(0xfe))?.value).toBe(String(0xfe))
})

test('a mirror whose changes were compacted reads its range again, and reports the difference', async () => {
  const node = await startedNode()
  const kv = client(node)
  const writer = client(node)
  await writer.transaction({ do: ['changed', 'deleted', 'same'].map((put) => ({ put, value: '1' })) })
  const pages = kv.pages.bind(kv)
  // A mirror reads its range with `pages`. The range changes, and is compacted, between that read and the watch.
  vi.spyOn(kv, 'pages').mockImplementationOnce(async function* (...args) {
    yield* pages(...args)
    await writer.put('changed', '2')
    await writer.put('new', '2')
    await writer.delete('deleted')
    await compact(node)
  })
  const batches: string[][] = []

  await using mirror = await kv.mirror({ prefix: '' }, { onChange: (batch) => batches.push(described(batch)) })

  await expect.poll(() => batches).toHaveLength(1)
  expect(batches).toEqual([['put changed: [1] -> [2]', 'put new: [] -> [2]', 'delete deleted: [1] -> []']])

  await writer.put('later', '3')
  await expect.poll(() => mirror.list().map(({ key }) => key)).toEqual(['changed', 'later', 'new', 'same'])
})

test('a mirror starts its read again if the revision is compacted between two pages', async () => {
  const node = await startedNode()
  const kv = client(node)
  await kv.transaction({ do: ['a', 'b'].map((put) => ({ put, value: '1' })) })
  const pages = kv.pages.bind(kv)
  // The first read takes one key at a time, and its revision is compacted after the first page.
  vi.spyOn(kv, 'pages').mockImplementationOnce(async function* (keys) {
    for await (const page of pages(keys, { size: 1 })) {
      yield page
      await kv.delete('a')
      await compact(node)
    }
  })

  await using mirror = await kv.mirror({ prefix: '' })

  expect(mirror.list()).toMatchObject([{ key: 'b' }])
})

test('a mirror that has stopped throws the reason instead of serving old entries', async () => {
  const kv = client(await startedNode())
  const onChange = (): never => {
    throw new Error('a bug')
  }
  // Three mirrors stop for three reasons: one is closed, one's `onChange` throws, and one's client is closed.
  const closed = await kv.mirror('a')
  const failed = await kv.mirror('a', { onChange })
  const orphaned = await kv.mirror('a')

  closed.close()
  expect(() => closed.list()).toThrow('the mirror is closed')

  await kv.put('a', '1')
  await expect.poll(() => failed.signal.aborted).toBe(true)
  expect(() => failed.get('a')).toThrow('a bug')

  kv.close()
  await expect.poll(() => orphaned.signal.aborted).toBe(true)
  expect(() => orphaned.get('a')).toThrow('the client is closed')
})
