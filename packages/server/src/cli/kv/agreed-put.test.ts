import { expect, test, vi } from 'vitest'
import { encodeUtf8 } from 'synod/internal/core'
import { Code, GrpcError } from 'synod/internal/grpc'
import { putOf, Store } from 'synod/internal/store'
import type { StoreError } from 'synod/internal/store'
import { ProtoReader, ProtoWriter, readRange, readTxn } from 'synod/internal/wire'
import { agreedPut } from './agreed-put.ts'
import type { Client } from '../client.ts'

// Goal: a write succeeds once f + 1 endpoints have it, is applied once, and no single endpoint is trusted. Here f, the
// number of Byzantine members that are tolerated, is 1. Method: four fake endpoints share one store, and the first
// misbehaves when it first gets the write.

const timeoutMs = 1000
const mayHaveBeenSent = true
/** The gRPC status with which the fake endpoints refuse a request. */
const outOfRangeCode = 11

interface Applied {
  readonly revision: number
  readonly succeeded: boolean
}

/** How the first endpoint handles a write. `apply` applies it honestly. The result is the endpoint's response. */
type Behavior = (apply: () => Applied, store: Store) => Applied

const key = encodeUtf8('k')
const write = (store: Store, value: string): void => void store.apply(putOf(key, encodeUtf8(value)))

/** A client whose four endpoints serve `store`. When m1 first gets a write, `behavior` handles it. */
function clientOf(store: Store, behavior: Behavior): Client {
  const endpoints = ['m1', 'm2', 'm3', 'm4'].map((url) => ({ url }))
  const checked = <Result extends object>(result: Result | StoreError): Result => {
    if (!('code' in result)) return result
    throw new GrpcError(outOfRangeCode, 'refused', mayHaveBeenSent, new Map([['synod-outcome', 'rejected']]))
  }
  let hasMisbehaved = false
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
      const apply = (): Applied => checked(store.apply(txn)) as Applied
      const misbehaves = endpoint === endpoints[0] && !hasMisbehaved
      if (misbehaves) hasMisbehaved = true
      const result = misbehaves ? behavior(apply, store) : apply()
      return { header: { revision: result.revision }, succeeded: result.succeeded }
    },
  }
  return client as unknown as Client
}

const timedOut = (): never => {
  throw new GrpcError(Code.deadlineExceeded, 'no answer', mayHaveBeenSent)
}

const appliesAndTimesOut: Behavior = (apply) => {
  apply()
  return timedOut()
}

const otherClientWritesFirst: Behavior = (apply, store) => {
  write(store, 'other')
  return apply()
}

const otherClientWritesAfterwards: Behavior = (apply, store) => {
  const result = apply()
  write(store, 'other')
  return result
}

// Each row has a description, the first endpoint's behavior, and the key's value at the end. The put writes "v".
test.each<[string, Behavior, string]>([
  ['an honest member', (apply) => apply(), 'v'],
  ['a member that says that it has written the key', () => ({ revision: 2, succeeded: true }), 'v'],
  ['a member that claims a later revision than there is', () => ({ revision: 10 ** 9, succeeded: true }), 'v'],
  ['a member that says that the key has changed', () => ({ revision: 2, succeeded: false }), 'v'],
  ['a member that does not answer', timedOut, 'v'],
  ['a member that writes the key and does not answer', appliesAndTimesOut, 'v'],
  ['another client that is faster', otherClientWritesFirst, 'v'],
  ['another client that writes the key at once afterwards', otherClientWritesAfterwards, 'other'],
])('the write is applied exactly once with %s', async (_, behavior, finalValue) => {
  const store = new Store()
  write(store, 'before')

  const put = await agreedPut(clientOf(store, behavior), putOf(key, encodeUtf8('v')), timeoutMs)

  expect(put).toMatchObject({ written: { value: encodeUtf8('v') }, agreeing: 4, asked: 4 })
  const defaultRange = readRange(new ProtoReader(new Uint8Array()))
  const now = store.range({ ...defaultRange, key })
  expect(now).toMatchObject({ kvs: [{ value: encodeUtf8(finalValue) }] })
  // No revision follows the put, except that of the other client's later write.
  expect(store.revision).toBe(put.written.modRevision + (finalValue === 'other' ? 1 : 0))
})

test('the outcome is unknown if the member does not respond and another client has changed the key', async () => {
  const store = new Store()
  const behavior: Behavior = (_, shared) => {
    write(shared, 'other')
    return timedOut()
  }

  await expect(agreedPut(clientOf(store, behavior), putOf(key, encodeUtf8('v')), timeoutMs)).rejects.toThrow(
    /m1: no answer\nAnother client has changed the key\.\nThe outcome is unknown/,
  )
})

test('a write is rejected if all endpoints reject it, and unknown if one does not respond', async () => {
  // The store rejects this write, because its lease does not exist.
  const put = { ...putOf(key, encodeUtf8('v')), lease: 0x1234n }

  const rejecting = clientOf(new Store(), (apply) => apply())
  await expect(agreedPut(rejecting, put, timeoutMs)).rejects.toMatchObject({
    exitCode: 1,
    message: expect.stringMatching(/m4: refused\nThe write is rejected/),
  })
  await expect(agreedPut(clientOf(new Store(), timedOut), put, timeoutMs)).rejects.toThrow(/The outcome is unknown/)
})

test('the outcome is unknown if the endpoints fail after the write', async () => {
  const client = clientOf(new Store(), (apply, store) => {
    const result = apply()
    vi.spyOn(store, 'range').mockImplementation(timedOut)
    return result
  })

  await expect(agreedPut(client, putOf(key, encodeUtf8('v')), timeoutMs)).rejects.toThrow(/The outcome is unknown/)
})
