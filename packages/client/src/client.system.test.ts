import { expect, test } from 'vitest'
import { startedNode } from '../../server/test/fixtures/started-node.ts'
import { connectForTest } from '../test/fixtures/client/connect-for-test.ts'
import type { Client } from './api/index.ts'

// The client's basic reads, writes and transactions, against a server with one member.

/** A client of a member with the keys `a/1`, `a/2` and `b`. `revision` is that of the first put. */
async function withThreeKeys(): Promise<{ kv: Client; revision: number }> {
  const kv = connectForTest((await startedNode()).url)
  const { revision } = await kv.put('a/1', 'one')
  await kv.put('a/2', 'two')
  await kv.put('b', new Uint8Array([0xff]))
  return { kv, revision }
}

async function listValues(kv: Client, ...args: Parameters<Client['list']>): Promise<string[]> {
  const { entries } = await kv.list(...args)
  return entries.map(({ value }) => value)
}

test('get returns the entry of a key, or undefined', async () => {
  const { kv, revision } = await withThreeKeys()

  expect(await kv.get('a/1')).toMatchObject({
    key: 'a/1',
    value: 'one',
    version: 1,
    createRevision: revision,
    lease: 0n,
  })
  expect((await kv.get('b'))?.valueBytes).toEqual(Buffer.of(0xff))
  expect(await kv.get('c')).toBeUndefined()
})

test('list selects one key, a prefix or a range', async () => {
  const { kv } = await withThreeKeys()

  expect(await listValues(kv, { prefix: 'a/' })).toEqual(['one', 'two'])
  expect(await listValues(kv, 'a/1')).toEqual(['one'])
  expect(await listValues(kv, 'a/')).toEqual([])
  expect(await listValues(kv, { from: 'a/2', to: 'b' })).toEqual(['two'])
  expect(await kv.list({ prefix: '' }, { limit: 1 })).toMatchObject({ count: 3, entries: [{ key: 'a/1' }] })
})

test('deleted keys are gone, but can be read at an earlier revision', async () => {
  const { kv, revision } = await withThreeKeys()

  expect(await kv.delete({ prefix: 'a/' })).toMatchObject({ deleted: 2 })

  expect(await listValues(kv, { prefix: '' }, { revision })).toEqual(['one'])
  expect(await listValues(kv, { from: '' })).toHaveLength(1)
})

test('the results of a transaction match its operations', async () => {
  const kv = connectForTest((await startedNode()).url)
  const take = async (name: string) =>
    kv.transaction({
      if: [{ key: 'seat', exists: false }],
      do: [{ put: 'seat', value: name }, { get: 'seat' }],
      else: [{ get: 'seat' }],
    })

  const first = await take('Ada')
  // The compiler knows that the second result has entries and the first does not.
  if (!first.succeeded) throw new Error('the seat was free')
  expect(first.answers[1].entries[0]?.value).toBe('Ada')
  expect(first.revision).toBe((await kv.get('seat'))?.modRevision)

  const second = await take('Leslie')
  if (second.succeeded) throw new Error('the seat was taken')
  expect(second.answers[0].entries[0]?.value).toBe('Ada')

  expect(await kv.transaction({ do: [{ delete: 'seat' }] })).toMatchObject({ answers: [{ deleted: 1 }] })
})

test("a transaction's conditions compare a key's value and metadata", async () => {
  const kv = connectForTest((await startedNode()).url)
  const { revision } = await kv.put('seat', 'Ada')
  const holds = async (condition: object): Promise<boolean> =>
    (await kv.transaction({ if: [{ key: 'seat', ...condition } as never] })).succeeded

  expect(await holds({ exists: true })).toBe(true)
  expect(await holds({ value: 'Ada' })).toBe(true)
  expect(await holds({ value: 'Ada', is: 'not equal' })).toBe(false)
  expect(await holds({ version: 1, is: 'greater' })).toBe(false)
  expect(await holds({ version: 2, is: 'less' })).toBe(true)
  expect(await holds({ modRevision: revision })).toBe(true)
  expect(await holds({ createRevision: revision + 1 })).toBe(false)
  expect(await holds({ lease: 0n })).toBe(true)
})
