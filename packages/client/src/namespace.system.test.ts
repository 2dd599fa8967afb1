import { expect, test } from 'vitest'
import { formatEntries, startWithNamespace } from '../test/fixtures/client/namespace-clients.ts'
import { connect } from './api/index.ts'
import type { Keys } from './api/index.ts'

// Nothing crosses the border of a namespace. The client `kv` is in the namespace `ns/`, and `root` sees all keys.
// `replaceAllKeys` takes full keys, gives each the value `v`, and returns the revision of that write.

test('no range reaches outside its namespace', async () => {
  const { kv, replaceAllKeys } = await startWithNamespace()
  // These keys sort just before and after those of the namespace. `ns/` itself would be its empty key.
  const outside = ['a', 'ns', 'ns/', 'ns0', 'z']
  // An end of '\0' means that the range has no end.
  const ranges: Keys[] = [{ prefix: '' }, { from: '' }, { from: 'a', to: '\0' }, { from: '', to: 'zz' }]

  for (const keys of ranges) {
    const from = await replaceAllKeys(...outside, 'ns/a', 'ns/z')

    expect(formatEntries((await kv.list(keys)).entries)).toEqual(['a=v', 'z=v'])
    for await (const { changes } of kv.watch(keys, { from })) {
      expect(formatEntries(changes)).toEqual(['a=v', 'z=v'])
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
  const { root, kv, replaceAllKeys } = await startWithNamespace()
  await replaceAllKeys('a')

  const { succeeded } = await kv.transaction({ if: [{ key: 'a', exists: true }], else: [{ put: 'b', value: 'v' }] })

  expect(succeeded).toBe(false)
  expect(await root.count('ns/b')).toBe(1)
})

test('an empty key is rejected, although it would be valid with the prefix', async () => {
  const { kv } = await startWithNamespace()
  await expect(kv.put('', 'v')).rejects.toThrow('a key must not be empty')
})

test('a namespace must be a string', () => {
  expect(() => connect('localhost:1', { namespace: 1 as never })).toThrow('`namespace` must be a string')
})

test('locks, elections and registrations stay in their namespace', async () => {
  const { root, kv } = await startWithNamespace()
  await using leader = await kv.campaign('E', 'inside')
  await using _ = await kv.register('service', 'here')

  const { entries } = await root.list({ prefix: '' })
  expect(entries.map(({ key }) => key)).toEqual([`ns/${leader.key}`, 'ns/service'])
  // The leader's `key` has no prefix, so its own client can use it in a condition.
  expect((await kv.transaction({ if: [{ key: leader.key, exists: true }] })).succeeded).toBe(true)

  // Outside the namespace, the election has no leader.
  expect((await kv.leaders('E').next()).value).toBe('inside')
  expect((await root.leaders('E', { vacancies: true }).next()).value).toBeUndefined()
  // The election's leader holds the lock of the same name.
  expect(await kv.tryLock('E')).toBeUndefined()
})
