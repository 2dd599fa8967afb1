import { expect, test } from 'vitest'
import { crc32, type Disk, type SnapshotSource } from '../../core/index.ts'
import type { ArchiveParts } from './parts.ts'
import { collect } from './reading.ts'
import { Spool } from './spool.ts'

const { signal } = new AbortController()

/** Returns a spool whose disk completes every operation at once, and the bytes of its file. */
function spoolWith(roomBytes: number): { readonly spool: Spool; readonly file: Uint8Array } {
  const file = new Uint8Array(6 * 2 ** 20)
  const disk: Partial<Disk> = {
    write: (_name, offset, bytes) => {
      file.set(bytes, offset)
      return undefined
    },
    read: (_name, offset, length, done) => done(file.slice(offset, offset + length)),
    sync: (_name, done) => done(undefined),
  }
  const member = { call: async (ask: (settle: (answer: unknown) => void) => void) => new Promise(ask) }
  const host = { startTimer: (_delay: number, ring: () => void) => ring() }

  const hasRoomForCopy = (copiedBytes: number): boolean => copiedBytes < roomBytes

  const parts = { disk, member, host, checksum: crc32, hasRoomForCopy } as ArchiveParts
  return { spool: new Spool(parts, () => undefined), file }
}

function sourceOf(...lengths: number[]): SnapshotSource {
  const chunks = lengths.map((length) => new Uint8Array(length).fill(7))
  return { next: () => chunks.shift(), close: () => undefined }
}

test('a copy is given up before it fills the disk', async () => {
  const { spool } = spoolWith(2 ** 20)

  await expect(spool.fill(sourceOf(4 * 2 ** 20, 1), signal)).rejects.toThrow('too little free space')
})

test('a copy that the disk has changed is not passed on as complete', async () => {
  const { spool, file } = spoolWith(Infinity)
  await spool.fill(sourceOf(300_000, 0, 5), signal)
  expect(Buffer.concat(await collect(spool.read()))).toHaveLength(300_005)

  file[100] = 8

  await expect(collect(spool.read())).rejects.toThrow('does not match its checksum')
})
