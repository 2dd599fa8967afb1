import { expect, test, vi } from 'vitest'
import { encodeUtf8 } from 'synod/internal/core'
import { GrpcError } from 'synod/internal/grpc'
import { putOf, Store } from 'synod/internal/store'
import type { StoreError } from 'synod/internal/store'
import { ProtoReader, ProtoWriter, readRange, readTxn } from 'synod/internal/wire'
import { agreedPut } from './agreed-put.ts'
import type { Client } from '../client.ts'

// Goal: a write succeeds once f + 1 endpoints have it, is applied once, and no single endpoint is trusted. Method: four
// fake endpoints share one store, and the first misbehaves when it first gets the write.

/** What the first endpoint does with a write, beside or instead of applying it. */
type Behavior = (apply: () => { revision: number; succeeded: boolean }, store: Store) => unknown

const key = encodeUtf8('k')
const write = (store: Store, value: string): void => void store.apply(putOf(key, encodeUtf8(value)))

function clientOf(store: Store, first: Behavior): Client {
  const endpoints = ['m1', 'm2', 'm3', 'm4'].map((url) => ({ url }))
  const checked = <Result extends object>(result: Result | StoreError): Result => {
    if (!('code' in result)) return result
    throw new GrpcError(11, 'refused', true, new Map([['synod-outcome', 'rejected']]))
  }
  let behavior: Behavior = first
  const client = {
    endpoints,
    askOne: async (endpoint: { url: string }, path: string, encode: (out: ProtoWriter) => void) => {
      const out = new ProtoWriter()
      encode(out)
      const input = new ProtoReader(out.finish().slice())
      const { revision: newest } = store
      const memberId = BigInt(endpoints.indexOf(endpoint))
      if (path.endsWith('Range'))
        return { header: { revision: newest, memberId }, ...checked(store.range(readRange(input))) }
      const txn = readTxn(input)
      const apply = (): { revision: number; succeeded: boolean } =>
        checked(store.apply(txn)) as { revision: number; succeeded: boolean }
      const own = endpoint === endpoints[0] ? behavior : apply
      if (own === behavior) behavior = apply
      const said = own(apply, store) as ReturnType<typeof apply>
      return { header: { revision: said.revision }, succeeded: said.succeeded }
    },
  }
  return client as unknown as Client
}

const timedOut = (): never => {
  throw new GrpcError(4, 'no answer', true)
}

test.each<[string, Behavior, string]>([
  ['an honest member', (apply) => apply(), 'v'],
  ['a member that says that it has written the key', () => ({ revision: 2, succeeded: true }), 'v'],
  ['a member that claims a later revision than there is', () => ({ revision: 10 ** 9, succeeded: true }), 'v'],
  ['a member that says that the key has changed', () => ({ revision: 2, succeeded: false }), 'v'],
  ['a member that does not answer', timedOut, 'v'],
  ['a member that writes the key and does not answer', (apply) => (apply(), timedOut()), 'v'],
  ['another client that is faster', (apply, store) => (write(store, 'other'), apply()), 'v'],
  ['another client that writes the key at once afterwards', writtenAfterwards, 'other'],
])('%s', async (_, first, last) => {
  const store = new Store()
  write(store, 'before')
  const put = await agreedPut(clientOf(store, first), putOf(key, encodeUtf8('v')), 1000)
  expect(put).toMatchObject({ written: { value: encodeUtf8('v') }, agreeing: 4, asked: 4 })
  const now = store.range({ ...readRange(new ProtoReader(new Uint8Array())), key })
  expect(now).toMatchObject({ kvs: [{ value: encodeUtf8(last) }] })
  expect(store.revision).toBe(put.written.modRevision + (last === 'other' ? 1 : 0))
})

function writtenAfterwards(apply: Parameters<Behavior>[0], store: Store): ReturnType<typeof apply> {
  const said = apply()
  write(store, 'other')
  return said
}

test('the outcome is unknown if the member does not respond and another client has changed the key', async () => {
  const store = new Store()
  const behavior: Behavior = (_, shared) => (write(shared, 'other'), timedOut())
  await expect(agreedPut(clientOf(store, behavior), putOf(key, encodeUtf8('v')), 1000)).rejects.toThrow(
    /m1: no answer\nAnother client has changed the key\.\nThe outcome is unknown/,
  )
})

test('a write is rejected if all endpoints reject it, and unknown if one does not respond', async () => {
  const put = { ...putOf(key, encodeUtf8('v')), lease: 0x1234n }
  const rejecting = clientOf(new Store(), (apply) => apply())
  await expect(agreedPut(rejecting, put, 1000)).rejects.toMatchObject({
    exitCode: 1,
    message: expect.stringMatching(/m4: refused\nThe write is rejected/),
  })
  await expect(agreedPut(clientOf(new Store(), timedOut), put, 1000)).rejects.toThrow(/The outcome is unknown/)
})

test('the outcome is unknown if the endpoints fail after the write', async () => {
  const client = clientOf(new Store(), (apply, store) => {
    const said = apply()
    vi.spyOn(store, 'range').mockImplementation(timedOut)
    return said
  })
  await expect(agreedPut(client, putOf(key, encodeUtf8('v')), 1000)).rejects.toThrow(/The outcome is unknown/)
})
