import { readdirSync } from 'node:fs'
import { expect, test } from 'vitest'
import { etcdDirectory, folderWith } from '../../test/fixtures/etcd-files.ts'
import { runCommandInProcess } from '../../test/fixtures/processes.ts'
import { database, frameOf, restore, wal, wholeWal } from '../../test/fixtures/snapshots/killed-etcd.ts'
import { encode } from '../proto/codec.ts'
import { crc32c } from './etcd-wal-records.ts'
import { readWal } from './etcd-wal.ts'

// An import gets every write that etcd acknowledged from its write-ahead log (WAL), or fails. `wal` was recorded from
// etcd 3.7.5, and ends with a long put of the key "last", at revision 12. `wholeWal` goes on to add a role.
// `frameOf(text)` is the offset of the record with that text, and `restore` runs `synod snapshot restore`.

/** The unwritten space with which a WAL file ends. */
const zeros = Buffer.alloc(8192)

test('a torn last record, which etcd never acknowledged, is left out', async () => {
  // Cut the file at the end of the 512-byte sector in which the last put begins.
  const torn = wal.subarray(0, Math.ceil(wal.indexOf('last') / 512) * 512)

  for (const file of [torn, Buffer.concat([torn, zeros])])
    expect((await restore(etcdDirectory(database, file))).stdout).toContain('at revision 11 ')
})

// The text "revoked" is in a write in the middle of the WAL, and "last" is in the last one. `wal.with(offset, byte)`
// returns a copy with that one byte replaced.
test.each([
  { what: 'a changed byte', file: wal.with(wal.indexOf('revoked'), 0), message: 'is damaged at byte' },
  { what: 'a changed byte in its last write', file: wal.with(wal.indexOf('last'), 0), message: 'is damaged at byte' },
  // A frame begins with its length in little-endian order, so a 1 in its fourth byte adds 16 MiB.
  { what: 'a length that exceeds the file', file: wal.with(frameOf('revoked') + 3, 1), message: 'is damaged at byte' },
  {
    what: 'zeros in the middle',
    file: Buffer.from(wal).fill(0, frameOf('revoked'), frameOf('last')),
    message: 'is damaged at byte',
  },
  { what: 'a change to roles', file: wholeWal, message: 'a change to users or roles' },
])('nothing is imported if the WAL has $what', async ({ file, message }) => {
  const directory = etcdDirectory(database, Buffer.concat([file, zeros]))
  const target = folderWith({})

  const { code, stderr } = await runCommandInProcess(['snapshot', 'restore', directory, '--data-dir', target])

  expect(code).toBe(1)
  // The next line of the message has the advice.
  expect(stderr).toMatch(new RegExp(`${message}.*\nStart etcd`))
  expect(readdirSync(target).filter((name) => !name.startsWith('.lock'))).toEqual(['restoring'])
})

const recordTypes = { entry: 2, state: 3, crc: 4 }

interface WalRecord {
  readonly type: number
  readonly data: Uint8Array
}

/** Every file begins with this record, which carries over the CRC. */
const crcRecord: WalRecord = { type: recordTypes.crc, data: new Uint8Array(0) }

/** The record of a log entry whose request is the text. */
function entry(index: number, text: string): WalRecord {
  return { type: recordTypes.entry, data: encode('raftpb.Entry', { term: 1, index, data: Buffer.from(text) }) }
}

/**
 * Writes one WAL file for each list of records. Returns the requests that `readWal` finds for a database that has
 * applied entry 1.
 */
function requestsIn(...files: readonly WalRecord[][]): string[] {
  let crc = 0
  const frame = ({ type, data }: WalRecord): Uint8Array[] => {
    crc = crc32c(data, crc)
    const record = encode('walpb.Record', { type, crc, data })
    const lengthAsU64 = Uint8Array.of(record.length, 0, 0, 0, 0, 0, 0, 0)
    return [lengthAsU64, record]
  }

  const contentsByName: Record<string, Buffer> = {}
  for (const [sequence, records] of files.entries()) {
    // The second half of the name only has to be past entry 1 for later files, so that reading starts in the first.
    const name = `${String(sequence).padStart(16, '0')}-${String(10 * sequence).padStart(16, '0')}.wal`
    contentsByName[name] = Buffer.concat([crcRecord, ...records].flatMap(frame))
  }

  const { requests } = readWal(folderWith(contentsByName), /* applied */ 1)
  return requests.map((data) => Buffer.from(data).toString())
}

test('the log loses the entries that a later leader replaced, even in an earlier file', () => {
  const firstFile = [entry(1, 'a'), entry(2, 'b'), entry(3, 'c'), entry(4, 'd')]
  const secondFile = [entry(3, 'e')]

  expect(requestsIn(firstFile, secondFile)).toEqual(['b', 'e'])
})

test('the log must continue the database without a gap', () => {
  expect(() => requestsIn([entry(3, 'c')])).toThrow('entry 2 is missing')
})

test('the log must reach its commit index', () => {
  const committed = { type: recordTypes.state, data: encode('raftpb.HardState', { commit: 9 }) }

  expect(() => requestsIn([entry(2, 'b'), committed])).toThrow('entry 3 is missing')
})
