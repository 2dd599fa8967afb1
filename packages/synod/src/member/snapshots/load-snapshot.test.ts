import fc from 'fast-check'
import { expect, test } from 'vitest'
import { crc32, Malformed, simpleMembership, type Disk, type SnapshotSink } from '../../core/index.ts'
import { loadFiles } from './load-snapshot.ts'
import { SnapshotWriter } from './snapshot-file.ts'

// Goal: a sink receives a snapshot's bytes however the reads split the file, and prepares its state over several ticks.
// Method: a disk with one file that returns short reads.

function fileOf(pieces: readonly Uint8Array[]): Uint8Array {
  const bytes: number[] = []
  const disk = { write: (_name: string, _offset: number, more: Uint8Array) => void bytes.push(...more) }
  const writer = new SnapshotWriter(disk, 'snapshot-7-1', crc32)
  writer.head({ index: 7, term: 1, membership: simpleMembership(['a']) })
  for (const piece of pieces) writer.piece(piece)
  writer.end()
  return Uint8Array.from(bytes)
}

/**
 * Loads the file with reads whose lengths cycle through `portions`. The sink's `prepare` asks `extraSteps` times to be
 * called again. The result has the bytes that the sink received, and the tick of each call to `prepare`.
 */
function load(file: Uint8Array, portions: readonly number[], extraSteps = 0) {
  const due: (() => void)[] = []
  let tick = 0
  const disk = {
    read: (_name: string, offset: number, _length: number, done: (bytes: Uint8Array) => void) =>
      due.push(() => done(file.subarray(offset, offset + (portions[tick % portions.length] ?? 1)))),
    size: (_name: string, done: (size: number) => void) => due.push(() => done(file.length)),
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
  for (; due.length > 0; tick++) due.shift()?.()
  return result
}

const somePieces = fc.array(fc.uint8Array({ minLength: 1, maxLength: 60, size: 'max' }), { maxLength: 6 })
const somePortions = fc.array(fc.integer({ min: 1, max: 150 }), { minLength: 1 })

test('reads may end anywhere in a piece', () => {
  fc.assert(
    fc.property(somePieces, somePortions, (pieces, portions) => {
      const bytes = pieces.flatMap((piece) => Array.from(piece))
      expect(load(fileOf(pieces), portions)).toMatchObject({ bytes, finished: true })
    }),
  )
})

test('a truncated file does not replace the state', () => {
  fc.assert(
    fc.property(somePieces, somePortions, fc.nat(), (pieces, portions, cut) => {
      const file = fileOf(pieces)

      const result = load(file.subarray(0, cut % file.length), portions)

      expect(result).toMatchObject({ finished: false, outcome: expect.any(Malformed) })
      expect(String(result.outcome)).toContain('snapshot-7-1: ')
    }),
  )
})

test('each preparation step runs in its own tick', () => {
  const file = fileOf([Uint8Array.of(1)])
  const extraSteps = 3

  const { ticks, finished } = load(file, [1000], extraSteps)

  expect(new Set(ticks).size).toBe(1 + extraSteps)
  expect(finished).toBe(true)
})

test('a file with an unknown format version is refused', () => {
  const file = fileOf([Uint8Array.of(1)])
  const versionOffset = 8
  new DataView(file.buffer).setUint32(versionOffset, 99, true)

  const { outcome, bytes, finished } = load(file, [file.length])

  expect(String(outcome)).toContain('it has format version 99, but this release supports version')
  expect({ bytes, finished }).toEqual({ bytes: [], finished: false })
})
