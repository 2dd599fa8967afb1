import fc from 'fast-check'
import { expect, test } from 'vitest'
import { crc32, Malformed, present, simpleMembership, type Disk, type SnapshotSink } from '../../core/index.ts'
import { loadFiles } from './load-snapshot.ts'
import { SnapshotWriter } from './snapshot-file.ts'

// `loadFiles` passes the pieces of a snapshot file to a _sink_, which builds the new state. The sink gets the bytes in
// `write`, may spread its remaining work over several calls of `prepare`, and replaces the state in `finish`.
//
// Goal: the sink receives the same bytes however the reads split the file, and never finishes with an invalid file.
// Method: a disk with one file that returns short reads.

/** Returns the bytes of a snapshot file that consists of these pieces. */
function fileOf(pieces: readonly Uint8Array[]): Uint8Array {
  const bytes: number[] = []
  const disk = { write: (_name: string, _offset: number, more: Uint8Array) => void bytes.push(...more) }
  const writer = new SnapshotWriter(disk, 'snapshot-7-1', crc32)
  writer.head({ index: 7, term: 1, membership: simpleMembership(['a']) })
  for (const piece of pieces) writer.piece(piece)
  writer.end()
  return Uint8Array.from(bytes)
}

interface LoadOptions {
  /** How many bytes the disk returns per read. The list is repeated. */
  readonly readLengths: readonly number[]
  /** How often the sink's `prepare` asks to be called again. */
  readonly extraSteps?: number
}

/** Loads the file. The result has the bytes that the sink received, and the tick of each call to `prepare`. */
function load(file: Uint8Array, { readLengths, extraSteps = 0 }: LoadOptions) {
  // The disk completes one operation per tick.
  const completions: (() => void)[] = []
  let tick = 0
  const shortRead = (offset: number): Uint8Array => {
    const length = present(readLengths[tick % readLengths.length], 'there is at least one length')
    return file.subarray(offset, offset + length)
  }
  const disk = {
    read: (_name: string, offset: number, _length: number, done: (bytes: Uint8Array) => void) =>
      completions.push(() => done(shortRead(offset))),
    size: (_name: string, done: (size: number) => void) => completions.push(() => done(file.length)),
  }

  const result = { bytes: [] as number[], ticks: [] as number[], finished: false, outcome: undefined as unknown }
  const sink: SnapshotSink = {
    write: (bytes) => void result.bytes.push(...bytes),
    prepare: () => {
      result.ticks.push(tick)
      return result.ticks.length <= extraSteps
    },
    finish: () => {
      result.finished = true
    },
  }

  loadFiles(disk as unknown as Disk, crc32, { names: ['snapshot-7-1'] }, sink, (outcome) => (result.outcome = outcome))
  while (completions.length > 0) {
    const complete = completions.shift()
    complete?.()
    tick++
  }
  return result
}

const somePieces = fc.array(fc.uint8Array({ minLength: 1, maxLength: 60, size: 'max' }), { maxLength: 6 })
const someReadLengths = fc.array(fc.integer({ min: 1, max: 150 }), { minLength: 1 })

test('reads may end anywhere in a piece', () => {
  fc.assert(
    fc.property(somePieces, someReadLengths, (pieces, readLengths) => {
      const bytes = pieces.flatMap((piece) => Array.from(piece))

      const result = load(fileOf(pieces), { readLengths })

      expect(result).toMatchObject({ bytes, finished: true })
    }),
  )
})

test('a truncated file does not replace the state', () => {
  fc.assert(
    fc.property(somePieces, someReadLengths, fc.nat(), (pieces, readLengths, cut) => {
      const file = fileOf(pieces)

      const result = load(file.subarray(0, cut % file.length), { readLengths })

      expect(result).toMatchObject({ finished: false, outcome: expect.any(Malformed) })
      expect(String(result.outcome)).toContain('snapshot-7-1: ')
    }),
  )
})

test('each preparation step runs in its own tick', () => {
  const file = fileOf([Uint8Array.of(1)])
  const extraSteps = 3

  const { ticks, finished } = load(file, { readLengths: [file.length], extraSteps })

  expect(new Set(ticks).size).toBe(1 + extraSteps)
  expect(finished).toBe(true)
})

test('a file with an unknown format version is refused', () => {
  const file = fileOf([Uint8Array.of(1)])
  const versionOffset = 8
  new DataView(file.buffer).setUint32(versionOffset, 99, true)

  const { outcome, bytes, finished } = load(file, { readLengths: [file.length] })

  expect(String(outcome)).toContain('it has format version 99, but this release supports version')
  expect(bytes).toEqual([])
  expect(finished).toBe(false)
})
