import { join } from 'node:path'
import { Store } from 'synod/internal/store'
import { expect, test } from 'vitest'
import { etcdDirectory } from '../../test/fixtures/etcd-files.ts'
import { database, frameOf, wholeWal } from '../../test/fixtures/snapshots/killed-etcd.ts'
import { encode } from '../proto/codec.ts'
import { readEtcdFiles } from './etcd-directory.ts'
import { replay } from './etcd-replay.ts'
import { NotReplayable } from './etcd-requests.ts'
import { readWal } from './etcd-wal.ts'

// `replay` applies the requests from etcd's write-ahead log (WAL), and returns how many writes succeeded. It throws if
// only etcd could tell a request's outcome. `wholeWal` was recorded from etcd 3.7.5: after revision 12, it has a denied
// put, and then adds the role "newcomer". `frameOf(text)` is the offset of the record with that text.
// `etcdDirectory(database, wal)` writes an etcd data directory with these two files, and returns its path.
//
// A request in the WAL is a protobuf message, InternalRaftRequest. Some tests write one as bytes: the tag of the
// request's type, the length of its body, and the body.

// Values for the parameter `hasAlarm` of `replay`.
const withAlarm = true
const withoutAlarm = false

/** A transaction of less than 16 KiB as a request in the WAL, without a user. */
function asWalRequest(txn: Uint8Array): Uint8Array {
  // The tag of the field `txn`, and the length as a varint of two bytes.
  return Uint8Array.of(0x32, 0x80 | (txn.length & 0x7f), txn.length >> 7, ...txn)
}

test('a denied write is left out, unless some release of etcd would have applied it', async () => {
  // This WAL ends with the denied put, which creates no revision.
  const member = join(etcdDirectory(database, wholeWal.subarray(0, frameOf('newcomer'))), 'member')
  const { machine } = await readEtcdFiles({ database: join(member, 'snap/db'), wal: join(member, 'wal') })
  const { store } = machine
  expect(store.revision).toBe(12)

  // Authentication is enabled, and this request names no user, so it is denied too.
  const txn = { success: [{ requestPut: { key: Buffer.from('forbidden') } }] }
  expect(replay(store, [asWalRequest(encode('TxnRequest', txn))], withoutAlarm)).toBe(0)

  // etcd 3.4 does not check permissions in nested transactions, so it would have applied this one.
  const nested = encode('TxnRequest', { success: [{ requestTxn: txn }] })
  expect(() => replay(store, [asWalRequest(nested)], withoutAlarm)).toThrow(NotReplayable)
})

test('a transaction is replayed whatever its number of operations', () => {
  const store = new Store()
  const success = Array.from({ length: 200 }, (_, i) => ({ requestPut: { key: Buffer.from(String(i)) } }))

  replay(store, [asWalRequest(encode('TxnRequest', { success }))], withoutAlarm)

  expect(store.tree.count).toBe(200)
})

test('a write is not replayed during an alarm', () => {
  // These are a put of { key: "a" }, and an alarm request of { action: ACTIVATE, alarm: NOSPACE }.
  const put = Uint8Array.of(0x22, 3, 0x0a, 1, 0x61)
  const raiseAlarm = Uint8Array.of(0x52, 4, 0x08, 1, 0x18, 1)

  expect(replay(new Store(), [put], withoutAlarm)).toBe(1)
  expect(() => replay(new Store(), [put], withAlarm)).toThrow(NotReplayable)
  expect(() => replay(new Store(), [raiseAlarm, put], withoutAlarm)).toThrow(NotReplayable)
})

test('a change to roles is not replayed', () => {
  const { requests } = readWal(join(etcdDirectory(database, wholeWal), 'member/wal'), /* applied */ 0)
  // The last request in this WAL adds a role.
  const roleAddition = requests.slice(-1)

  expect(() => replay(new Store(), roleAddition, withoutAlarm)).toThrow('a change to users or roles')
})

// The bytes are the tags of these requests in an InternalRaftRequest.
test.each([
  { what: 'user', tag: [0xea, 0x44] },
  { what: 'role', tag: [0x8a, 0x4b] },
])('the deletion of a $what is not mistaken for a read', ({ tag }) => {
  // The request's body has three bytes: the name "a".
  const request = Uint8Array.of(...tag, 3, 0x0a, 1, 0x61)

  expect(() => replay(new Store(), [request], withoutAlarm)).toThrow(NotReplayable)
})
