import { execFileSync } from 'node:child_process'
import fs, { closeSync, openSync, readdirSync, renameSync, writeFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { rangeOf, Store } from 'synod/internal/store'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { etcdDirectory, folderWith, recorded } from '../../test/fixtures/etcd-files.ts'
import { runHere } from '../../test/fixtures/processes.ts'
import { encode } from '../proto/codec.ts'
import { readEtcdFiles } from './etcd-directory.ts'
import { NotReplayable, replay } from './etcd-replay.ts'
import { crc32c, readWal } from './etcd-wal.ts'
import { readSnapshot } from './read-snapshot.ts'

// An import reads etcd's database, and replays the later writes from etcd's write-ahead log (WAL).
//
// Goal: an import has every write that etcd acknowledged, or fails. Method: files that were recorded from etcd 3.7.5,
// with authentication enabled, in this order:
//
// 1. The database was copied, as 3.7-killed.db.
// 2. etcd got puts, deletions, transactions, leases, a compaction, reads and rejected writes. The last write was a long
//    put of the key "last", which created revision 12.
// 3. etcd saved a snapshot, as 3.7-saved.db.
// 4. etcd denied a put of the key "forbidden", added the role "newcomer", and was killed. Its WAL is 3.7-killed.wal.
//
// `etcdDirectory(database, wal)` writes an etcd data directory with these two files.

/** etcd's database, without the unused space at its end. */
const database = recorded('3.7-killed.db').subarray(0, 64 * 1024)
const wholeWal = recorded('3.7-killed.wal')

/** The offset of the WAL's frame, which holds one record, that contains the text. */
function frameOf(text: string): number {
  const textOffset = wholeWal.indexOf(text)
  let at = 0
  for (;;) {
    // A frame has a head of 8 bytes with the record's length, and is padded to a multiple of 8.
    const next = at + 8 + Math.ceil(wholeWal.readUInt32LE(at) / 8) * 8
    if (next > textOffset) return at
    at = next
  }
}

/** The WAL as it was at step 3, without the denied put and the new role. */
const wal = wholeWal.subarray(0, frameOf('forbidden'))
/** The unwritten space with which a WAL file ends. */
const zeros = Buffer.alloc(8192)

/** Values for the parameter `hasAlarm` of `replay`. */
const withAlarm = true
const withoutAlarm = false

async function restore(directory: string, ...flags: readonly string[]): ReturnType<typeof runHere> {
  return runHere(['snapshot', 'restore', directory, '--data-dir', join(folderWith({}), 'new'), ...flags])
}

/** A transaction of less than 16 KiB as a request in the WAL, without a user. */
function asWalRequest(txn: Uint8Array): Uint8Array {
  // The tag of the field `txn`, and the length as a varint of two bytes.
  return Uint8Array.of(0x32, 0x80 | (txn.length & 0x7f), txn.length >> 7, ...txn)
}

/** All keys at every revision, and the leases, users and roles. */
function contents(store: Store): unknown {
  const all = { rangeEnd: Uint8Array.of(0) }
  const revisions = Array.from({ length: store.revision }, (_, i) => i + 1)
  const history = revisions.map((revision) => store.range(rangeOf(Uint8Array.of(0), { ...all, revision })))
  return { history, leases: store.leases.count, users: store.users.users, roles: store.users.roles }
}

test('the replayed WAL gives the same history as the snapshot that etcd saved', async () => {
  const member = join(etcdDirectory(database, wal), 'member')
  const imported = await readEtcdFiles({ database: join(member, 'snap/db'), wal: join(member, 'wal') })
  const file = join(folderWith({ db: recorded('3.7-saved.db') }), 'db')
  const saved = await readSnapshot(file, { skipHashCheck: false, bumpRevision: 0, markCompacted: false })

  // `replayed` counts the writes that were only in the WAL. That it equals the revision is a coincidence.
  expect(imported).toMatchObject({ replayed: 12, machine: { store: { revision: 12, compacted: 5 } } })
  expect(contents(imported.machine.store)).toEqual(contents(saved.machine.store))
})

test.runIf(process.platform === 'linux')('a running etcd is noticed even if its lock is not listed', async () => {
  const directory = etcdDirectory(database, wal)
  const descriptor = openSync(join(directory, 'member/snap/db'), 'r')
  // Hide the system's list of locks.
  const { existsSync } = fs
  const hidden = vi.spyOn(fs, 'existsSync').mockImplementation((path) => path !== '/proc/locks' && existsSync(path))
  syncBuiltinESMExports()
  onTestFinished(() => {
    hidden.mockRestore()
    syncBuiltinESMExports()
    closeSync(descriptor)
  })

  // Take an exclusive lock on the descriptor, as a running etcd does.
  execFileSync('flock', ['-x', '0'], { stdio: [descriptor] })
  expect(await restore(directory)).toMatchObject({ code: 1, stderr: expect.stringContaining('a running etcd') })

  // A shared lock, as another reader takes, does not prevent the import.
  execFileSync('flock', ['-s', '0'], { stdio: [descriptor] })
  expect(await restore(directory)).toMatchObject({ code: 0 })
})

test('the directory may be named by its member directory or its database', async () => {
  const directory = etcdDirectory(database, wal)

  for (const below of ['.', 'member', 'member/snap/db'])
    expect((await restore(join(directory, below))).stdout).toMatch(/at revision 12 .*\nReplayed 12 writes/)

  const { stdout } = await runHere(['snapshot', 'status', directory, '--json'])
  expect(JSON.parse(stdout)).toMatchObject({ revision: 12, wal: { replayed: 12, term: 3 } })
})

test('a torn last record, which etcd never acknowledged, is left out', async () => {
  // Cut the file at the end of the 512-byte sector in which the last put begins.
  const torn = wal.subarray(0, Math.ceil(wal.indexOf('last') / 512) * 512)

  for (const file of [torn, Buffer.concat([torn, zeros])])
    expect((await restore(etcdDirectory(database, file))).stdout).toContain('at revision 11 ')
})

// The text "revoked" is in a write in the middle of the WAL, and "last" is in the last one. `wal.with(offset, byte)`
// returns a copy with that one byte replaced.
test.each([
  ['a changed byte', wal.with(wal.indexOf('revoked'), 0), 'is damaged at byte'],
  ['a changed byte in its last write', wal.with(wal.indexOf('last'), 0), 'is damaged at byte'],
  // A frame begins with its length in little-endian order, so a 1 in its fourth byte adds 16 MiB.
  ['a length that exceeds the file', wal.with(frameOf('revoked') + 3, 1), 'is damaged at byte'],
  ['zeros in the middle', Buffer.from(wal).fill(0, frameOf('revoked'), frameOf('last')), 'is damaged at byte'],
  ['a change to roles', wholeWal, 'a change to users or roles'],
])('nothing is imported if the WAL has %s', async (_, file, message) => {
  const directory = etcdDirectory(database, Buffer.concat([file, zeros]))
  const target = folderWith({})

  const { code, stderr } = await runHere(['snapshot', 'restore', directory, '--data-dir', target])

  expect([code, stderr]).toEqual([1, expect.stringMatching(new RegExp(`${message}.*\nStart etcd`))])
  expect(readdirSync(target)).toEqual([])
})

test('a denied write is left out, unless some release of etcd would have applied it', async () => {
  // This WAL ends with the denied put, which creates no revision.
  const member = join(etcdDirectory(database, wholeWal.subarray(0, frameOf('newcomer'))), 'member')
  const { store } = (await readEtcdFiles({ database: join(member, 'snap/db'), wal: join(member, 'wal') })).machine
  expect(store.revision).toBe(12)

  // The request names no user, so it is denied too. `replay` returns the number of writes that it has applied.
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

// etcd 3.4.23 saved /old/kept and /old/deleted in its .snap file. Then it deleted the latter, wrote /new, appended to
// /queue, and wrote and deleted /gone. It refused to delete /new under a false condition, and to delete the root.
test('keys of the v2 API are named, and damage to them does not prevent the import', async () => {
  const directory = etcdDirectory(recorded('3.4-v2.db'), recorded('3.4-v2.wal'))
  const warned = (text: string): object => ({ code: 0, stderr: expect.stringContaining(text) })
  // The warning names the keys that remain. `/queue/*` stands for what was appended to /queue.
  const successNamingKeys = warned('v2 API: /new, /old/kept, /queue/*. ')

  // Without a .snap file, the keys are found by replaying the whole WAL.
  expect(await restore(directory)).toMatchObject(successNamingKeys)

  // With it, only the WAL's entries after it are replayed. Its name is its term and index, in hexadecimal.
  const snap = join(directory, 'member/snap/0000000000000002-000000000000000d.snap')
  writeFileSync(snap, recorded('3.4-v2.snap'))
  expect(await restore(directory)).toMatchObject(successNamingKeys)

  writeFileSync(snap, 'damaged')
  expect(await restore(directory)).toMatchObject(warned('cannot tell whether'))
})

test('a WAL in another directory is required, and can be named', async () => {
  const directory = etcdDirectory(database, wal)
  const moved = join(directory, '..', 'wal')
  renameSync(join(directory, 'member/wal'), moved)

  expect(await restore(directory)).toMatchObject({ code: 1, stderr: expect.stringContaining('--etcd-wal-dir') })
  expect((await restore(directory, '--etcd-wal-dir', moved)).stdout).toContain('at revision 12 ')
})

test('members get the same cluster ID only if their data is the same', async () => {
  const idOf = async (name: string, file: Uint8Array): Promise<string | undefined> => {
    const flags = ['--name', name, '--initial-cluster', 'a=http://127.0.0.1:1,b=http://127.0.0.1:2']
    return /cluster ID: (\w+)/.exec((await restore(etcdDirectory(database, file), ...flags)).stdout)?.[1]
  }

  const id = await idOf('a', wal)
  expect(id).toHaveLength(16)
  expect(await idOf('b', wal)).toBe(id)
  expect(await idOf('b', wal.subarray(0, frameOf('last')))).not.toBe(id)
})

describe('the log', () => {
  const recordTypes = { entry: 2, state: 3, crc: 4 }
  const entry = (index: number, text: string): [number, Uint8Array] => [
    recordTypes.entry,
    encode('raftpb.Entry', { term: 1, index, data: Buffer.from(text) }),
  ]

  /**
   * Writes one WAL file for each list of records. Returns the requests that `readWal` finds for a database that has
   * applied entry 1.
   */
  function requestsIn(...files: readonly (readonly [type: number, data: Uint8Array])[][]): string[] {
    let crc = 0
    const frame = ([type, data]: readonly [number, Uint8Array]): Uint8Array[] => {
      crc = crc32c(data, crc)
      const record = encode('walpb.Record', { type, crc, data })
      return [Uint8Array.of(record.length, 0, 0, 0, 0, 0, 0, 0), record]
    }

    // A file's name is its sequence number and an index. Every file begins with a record that carries over the CRC.
    const named = files.map((records, i) => [
      `${String(i).padStart(16, '0')}-${String(10 * i).padStart(16, '0')}.wal`,
      Buffer.concat([[recordTypes.crc, new Uint8Array(0)] as const, ...records].flatMap(frame)),
    ])
    return readWal(folderWith(Object.fromEntries(named)), 1).requests.map((data) => Buffer.from(data).toString())
  }

  test('loses the entries that a later leader replaced, even in an earlier file', () => {
    const firstFile = [entry(1, 'a'), entry(2, 'b'), entry(3, 'c'), entry(4, 'd')]
    const secondFile = [entry(3, 'e')]

    expect(requestsIn(firstFile, secondFile)).toEqual(['b', 'e'])
  })

  test('must continue the database without a gap', () => {
    expect(() => requestsIn([entry(3, 'c')])).toThrow('entry 2 is missing')
    // The commit index shows that entries after entry 2 once existed.
    const committed = encode('raftpb.HardState', { commit: 9 })
    expect(() => requestsIn([entry(2, 'b'), [recordTypes.state, committed]])).toThrow('entry 3 is missing')
  })
})

test('a write is not replayed during an alarm', () => {
  // Encoded InternalRaftRequests: a put of the key "a", and the activation of an alarm.
  const put = Uint8Array.of(0x22, 3, 0x0a, 1, 0x61)
  const raiseAlarm = Uint8Array.of(0x52, 4, 0x08, 1, 0x18, 1)

  expect(replay(new Store(), [put], withoutAlarm)).toBe(1)
  expect(() => replay(new Store(), [put], withAlarm)).toThrow(NotReplayable)
  expect(() => replay(new Store(), [raiseAlarm, put], withoutAlarm)).toThrow(NotReplayable)
})

test('a change to roles is not replayed', () => {
  const { requests } = readWal(join(etcdDirectory(database, wholeWal), 'member/wal'), 0)

  expect(() => replay(new Store(), requests.slice(-1), withoutAlarm)).toThrow('a change to users or roles')
})

// The bytes are the tags of these requests in an InternalRaftRequest.
test.each([
  ['user', [0xea, 0x44]],
  ['role', [0x8a, 0x4b]],
])('the deletion of a %s is not mistaken for a read', (_, tag) => {
  // The request's body has three bytes: the name "a".
  const request = Uint8Array.of(...tag, 3, 0x0a, 1, 0x61)

  expect(() => replay(new Store(), [request], withoutAlarm)).toThrow(NotReplayable)
})
