import { crc32, decodeUtf8, encodeUtf8, type Disk, type DiskError } from '../../../packages/synod/src/core/index.ts'
import { Directory } from '../../../packages/synod/src/member/disk/directory.ts'
import { readSnapshot, SnapshotWriter } from '../../../packages/synod/src/member/snapshots/snapshot-file.ts'
import { fileFormat } from '../file-format.ts'
import type { Format } from '../format.ts'
import { logSummary, snapshot } from '../values.ts'

const identity = { cluster: '00000000000000c1', self: 'a', diskId: 'disk-a', protocol: 'raft' }
const peers = { confirmed: true, disks: { b: 'disk-b', c: 'disk-c' }, removed: ['x'], introducers: { b: 'there' } }
const openings = { epoch: 5 }
const watermarks = {
  diskId: 'disk-a',
  journalSeed: 0x89abcdef,
  isReverted: true,
  settledEpoch: 3,
  runs: [{ epoch: 5, run: 0xfedcba98, position: 2 ** 33 }],
  peers: new Map([['b', { diskId: 'disk-b', epoch: 2, run: 7, position: 4096 }]]),
}
const removed = { reason: 'removed by b' }
const pieces = ['first piece', 'second piece']

function directory(disk: Disk): Directory {
  return new Directory(disk, crc32)
}

function check(error: DiskError | undefined): void {
  if (error !== undefined) throw error
}

export const formats: readonly Format[] = [
  fileFormat('identity', identity, {
    write: (disk) => directory(disk).writeIdentity(identity, check),
    read: (disk, done) => directory(disk).readIdentity(done),
  }),
  fileFormat('peers', peers, {
    write: (disk) => directory(disk).writePeers(peers, check),
    read: (disk, done) => directory(disk).readPeers(done),
  }),
  fileFormat('openings', openings, {
    write: (disk) => directory(disk).writeOpenings(openings, check),
    read: (disk, done) => directory(disk).readOpenings(done),
  }),
  fileFormat('watermarks', watermarks, {
    write: (disk) => directory(disk).writeWatermarks(watermarks, check),
    read: (disk, done) => directory(disk).readWatermarks('disk-a', done),
  }),
  fileFormat('log-summary', logSummary, {
    write: (disk) => directory(disk).writeLogSummary(identity, logSummary, check),
    read: (disk, done) => directory(disk).readLogSummary(identity, done),
  }),
  fileFormat('removed', removed, {
    write: (disk) => directory(disk).writeRemoved(removed, check),
    read: (disk, done) => directory(disk).readRemoved(done),
  }),
  fileFormat(
    'snapshot',
    { head: snapshot, pieces },
    {
      write(disk) {
        const writer = new SnapshotWriter(disk, 'snapshot', crc32)
        check(writer.head(snapshot))
        for (const piece of pieces) check(writer.piece(encodeUtf8(piece)))
        check(writer.end())
      },
      read(disk, done) {
        const found: string[] = []
        readSnapshot(
          disk,
          'snapshot',
          crc32,
          (piece) => found.push(decodeUtf8(piece)),
          (head) => done(head instanceof Error ? head : { head, pieces: found }),
        )
      },
    },
  ),
]
