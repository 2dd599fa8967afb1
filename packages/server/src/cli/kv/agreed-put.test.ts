import { expect, test, vi } from 'vitest'
import { encodeUtf8 } from 'synod/internal/core'
import { Code, GrpcError } from 'synod/internal/grpc'
import { putOf, Store } from 'synod/internal/store'
import type { StoreError } from 'synod/internal/store'
import { ProtoReader, ProtoWriter, readRange, readTxn } from 'synod/internal/wire'
import { grpcCodes } from '../../../test/fixtures/grpc-codes.ts'
import { agreedPut } from './agreed-put.ts'
import type { Client } from '../client.ts'

// Goal: a write succeeds once f + 1 endpoints have it, is applied once, and no single endpoint is trusted. Here f, the
// number of Byzantine members that are tolerated, is 1. Method: four fake endpoints share one store, and the first
// misbehaves when it first gets the write.
//
// `agreedPut` reads the key from all endpoints (Range). It then sends the write to one endpoint, as a transaction (Txn)
// that requires the key to be unchanged, and reads from all again. If the key is still unchanged, it tries the next.

const timeoutMs = 1000
const mayHaveBeenSent = true

interface Applied {
  readonly revision: number
  readonly succeeded: boolean
}

/** How the first endpoint handles a write. `apply` applies it honestly. The result is the endpoint's response. */
type Behavior = (apply: () => Applied, store: Store) => Applied

const key = encodeUtf8('k')
const write = (store: Store, value: string): void => void store.apply(putOf(key, encodeUtf8(value)))

/**
 * The store returns an error as a value that has a `code`. This throws it as a gRPC error, whose trailer says that the
 * request was not applied.
 */
function throwIfRejected<Result extends object>(result: Result | StoreError): Result {
  if (!('code' in result)) return result
  throw new GrpcError(grpcCodes.outOfRange, 'refused', mayHaveBeenSent, new Map([['synod-outcome', 'rejected']]))
}

/** A client whose four endpoints serve `store`. When m1 first gets a write, `behavior` handles it. */
function clientOf(store: Store, behavior: Behavior): Client {
  const endpoints = ['m1', 'm2', 'm3', 'm4'].map((url) => ({ url }))
  let hasMisbehaved = false

  const serveRange = (memberIndex: number, request: ProtoReader): object => ({
    header: { revision: store.revision, memberId: BigInt(memberIndex) },
    ...throwIfRejected(store.range(readRange(request))),
  })
  const serveTxn = (memberIndex: number, request: ProtoReader): object => {
    const txn = readTxn(request)
    const apply = (): Applied => throwIfRejected(store.apply(txn)) as Applied
    const misbehaves = memberIndex === 0 && !hasMisbehaved
    if (misbehaves) hasMisbehaved = true
    const result = misbehaves ? behavior(apply, store) : apply()
    return { header: { revision: result.revision }, succeeded: result.succeeded }
  }

  const client = {
    endpoints,
    askOne: async (endpoint: { url: string }, path: string, encode: (out: ProtoWriter) => void) => {
      const out = new ProtoWriter()
      encode(out)
      const serve = path.endsWith('Range') ? serveRange : serveTxn
      return serve(endpoints.indexOf(endpoint), new ProtoReader(out.finish().slice()))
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

// The key is at revision 2 before the put, which writes "v". That is also its final value, unless a row says otherwise.
test.each<{ who: string; behavior: Behavior; finalValue?: string }>([
  { who: 'an honest member', behavior: (apply) => apply() },
  { who: 'a member that only claims to have written', behavior: () => ({ revision: 2, succeeded: true }) },
  { who: 'a member that invents a revision', behavior: () => ({ revision: 10 ** 9, succeeded: true }) },
  { who: 'a member that claims a conflict', behavior: () => ({ revision: 2, succeeded: false }) },
  { who: 'a member that does not respond', behavior: timedOut },
  { who: 'a member that writes and times out', behavior: appliesAndTimesOut },
  { who: 'another client that is faster', behavior: otherClientWritesFirst },
  { who: 'another client that writes next', behavior: otherClientWritesAfterwards, finalValue: 'other' },
])('the write is applied exactly once with $who', async ({ behavior, finalValue = 'v' }) => {
  const store = new Store()
  write(store, 'before')

  const put = await agreedPut(clientOf(store, behavior), putOf(key, encodeUtf8('v')), timeoutMs)

  expect(put).toMatchObject({ written: { value: encodeUtf8('v') }, agreeing: 4, asked: 4 })
  // Decoding an empty message gives a request whose fields all have their defaults.
  const defaultRange = readRange(new ProtoReader(new Uint8Array()))
  expect(store.range({ ...defaultRange, key })).toMatchObject({ kvs: [{ value: encodeUtf8(finalValue) }] })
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
