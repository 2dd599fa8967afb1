import { expect, test } from 'vitest'
import { putRequest, rangeRequest, readMemberList, readRange, readStatus, readTxn, txnRequest } from './etcd-api.ts'
import { MessageWriter } from './protobuf.ts'

// The benchmarks encode etcd's requests and decode its responses themselves. The expected bytes and the field numbers
// here are derived from etcd's rpc.proto.
//
// In protobuf, a field begins with a tag: 8 times its number, plus 0 for an integer or 2 for bytes. Bytes are preceded
// by their length. So `0a016b` is field 1 (0a) with one byte (01), "k" (6b), and `2007` is field 4 with the integer 7.

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

test('a put request is encoded', () => {
  const key = '0a016b'
  const value = '120176'

  expect(hex(putRequest('k', 'v'))).toBe(key + value)
})

test('a range request for a prefix is encoded', () => {
  const request = rangeRequest({ key: 'k/', prefix: true, revision: 7, serializable: true })

  const key = '0a026b2f'
  const rangeEnd = '12026b30'
  const revision = '2007'
  const serializable = '3801'
  expect(hex(request)).toBe(key + rangeEnd + revision + serializable)
})

test('a transaction request is encoded', () => {
  const request = txnRequest({
    guard: { key: 'k', modRevision: 0 },
    success: [{ delete: 'k' }],
    failure: [{ range: { key: 'k' } }],
  })

  // Each of the three is a nested message, after its own tag and length.
  const targetIsModRevision = '1002'
  const comparedKey = '1a016b'
  const modRevisionZero = '3000'
  const compare = `0a07${targetIsModRevision}${comparedKey}${modRevisionZero}`
  const deleteK = '1a030a016b'
  const success = `1205${deleteK}`
  const readK = '0a030a016b'
  const failure = `1a05${readK}`
  expect(hex(request)).toBe(compare + success + failure)
})

/** Encodes a message from its fields' numbers and values. */
function encode(fields: Readonly<Record<number, number | bigint | boolean | string | Uint8Array>>): Uint8Array {
  const writer = new MessageWriter()
  for (const [number, value] of Object.entries(fields)) {
    if (value instanceof Uint8Array) writer.message(Number(number), value)
    else if (typeof value === 'string') writer.bytes(Number(number), value)
    else writer.int(Number(number), value)
  }
  return writer.done()
}

const clusterId = 5n
const memberId = 2n ** 63n
const revision = 42
const raftTerm = 3
const header = encode({ 1: clusterId, 2: memberId, 3: revision, 4: raftTerm })

const entry = { key: 'k', value: 'v', createRevision: 40, modRevision: 41, version: 2 }
const count = 1
const rangeResponse = encode({
  1: header,
  2: encode({ 1: entry.key, 2: entry.createRevision, 3: entry.modRevision, 4: entry.version, 5: entry.value }),
  4: count,
})

test('a range response is decoded', () => {
  expect(readRange(rangeResponse)).toEqual({ revision, found: [entry], count })
})

test('a transaction response is decoded', () => {
  const succeeded = true
  const operation = encode({ 1: rangeResponse })
  const response = encode({ 1: header, 2: succeeded, 3: operation })

  expect(readTxn(response)).toEqual({ revision, succeeded, ranges: [{ revision, found: [entry], count }] })
})

test('a status response is decoded', () => {
  const version = '3.6.0'
  const leader = 7n
  const response = encode({ 1: header, 2: version, 4: leader, 6: raftTerm })

  expect(readStatus(response)).toEqual({ memberId, revision, leader, raftTerm, version })
})

test('a member list is decoded', () => {
  const id = 7n
  const name = 'n1'
  const peerUrl = 'http://n1:1'
  const isLearner = true
  const response = encode({ 1: header, 2: encode({ 1: id, 2: name, 3: peerUrl, 5: isLearner }) })

  expect(readMemberList(response)).toEqual([{ id, name, peerUrls: [peerUrl], isLearner }])
})
