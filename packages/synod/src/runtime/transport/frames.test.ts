import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Malformed } from '../../core/index.ts'
import { FrameBatch } from './frame-batch.ts'
import { frameMax, FrameReader } from './frames.ts'

// Frames between members are a little-endian length of four bytes, followed by that many bytes. These tests write them
// with `FrameBatch`, and read them with `FrameReader`. `batch.add(parts, size)` adds one frame, and `gathered` returns
// the bytes of all frames. An empty frame is a probe, which is not delivered.

const frames = fc.array(fc.uint8Array({ minLength: 1, maxLength: 60 }), { maxLength: 8 })

/** Encodes the frames, each from two parts, in a batch that has to grow. */
function encodeFrames(list: readonly Uint8Array[]): Uint8Array {
  const initialCapacity = 1
  const batch = new FrameBatch(initialCapacity)
  for (const frame of list) batch.add([frame.subarray(0, 1), frame.subarray(1)], frame.length)
  return batch.gathered()
}

function read(chunks: readonly Uint8Array[]): number[][] {
  const reader = new FrameReader()
  const out: number[][] = []
  for (const chunk of chunks) reader.push(chunk, (frame) => out.push([...frame]))
  return out
}

test('frames arrive whole however the stream is split', () => {
  fc.assert(
    fc.property(frames, fc.array(fc.nat(600), { maxLength: 12 }), (list, cuts) => {
      const bytes = encodeFrames(list)
      const sortedCuts = cuts.map((cut) => Math.min(cut, bytes.length)).toSorted((a, b) => a - b)
      const boundaries = [0, ...sortedCuts, bytes.length]
      const chunks = boundaries.slice(1).map((end, i) => bytes.slice(boundaries[i], end))

      expect(read(chunks)).toEqual(list.map((frame) => [...frame]))
    }),
  )
})

test('frames arrive whole if the stream is cut at any two bytes', () => {
  const list = [[1], [2, 3, 4, 5, 6], [7, 8]]
  const bytes = encodeFrames(list.map((frame) => Uint8Array.from(frame)))

  for (let a = 0; a <= bytes.length; a++) {
    for (let b = a; b <= bytes.length; b++) {
      expect(read([bytes.slice(0, a), bytes.slice(a, b), bytes.slice(b)])).toEqual(list)
    }
  }
})

test('a frame within one chunk is a view, one that spans chunks is a copy, and neither is a Buffer', () => {
  const bytes = Buffer.from(encodeFrames([Uint8Array.of(1, 2), Uint8Array.of(3, 4)]))
  const out: Uint8Array[] = []
  const reader = new FrameReader()

  // The cut is before the last byte of the second frame.
  reader.push(bytes.subarray(0, -1), (frame) => out.push(frame))
  reader.push(bytes.subarray(-1), (frame) => out.push(frame))

  expect(out[0]?.buffer).toBe(bytes.buffer)
  expect(out[1]?.buffer).not.toBe(bytes.buffer)
  expect(out.some((frame) => Buffer.isBuffer(frame))).toBe(false)
})

test('an empty frame is only a probe', () => {
  const probe = [0, 0, 0, 0]
  const frameOfOneByte = [1, 0, 0, 0, 9]

  expect(read([Uint8Array.of(...probe, ...frameOfOneByte, ...probe)])).toEqual([[9]])
})

test('the longest frame is accepted, and a longer one is refused before memory is allocated', () => {
  const longest = new FrameReader()
  const head = (length: number): Uint8Array => new Uint8Array(Uint32Array.of(length).buffer)

  longest.push(head(frameMax), () => {})
  let length = 0
  longest.push(new Uint8Array(frameMax), (frame) => {
    length = frame.length
  })
  expect(length).toBe(frameMax)

  for (const announced of [frameMax + 1, 0x8000_0000, 0xffff_ffff]) {
    expect(() => new FrameReader().push(head(announced), () => {})).toThrow(Malformed)
    expect(() => new FrameReader().push(head(announced), () => {})).toThrow(`${announced} bytes`)
  }
})

test('any input yields frames or throws Malformed', () => {
  fc.assert(
    fc.property(fc.array(fc.uint8Array({ maxLength: 40 }), { maxLength: 6 }), (chunks) => {
      try {
        read(chunks)
      } catch (error) {
        expect(error).toBeInstanceOf(Malformed)
      }
    }),
  )
})

test('a batch never changes bytes that it has handed out', () => {
  const batch = new FrameBatch(8)
  batch.add([Uint8Array.of(1, 2)], 2)
  const given = batch.gathered()

  // `replace` is for a socket that still holds the bytes.
  batch.replace()
  batch.add([Uint8Array.of(9, 9, 9)], 3)

  expect([...given]).toEqual([2, 0, 0, 0, 1, 2])
  expect([...batch.gathered()]).toEqual([3, 0, 0, 0, 9, 9, 9])
})

test('a batch shares large constant parts, and copies the others', () => {
  // A part is shared, instead of copied, if it has at least 32 KiB, is declared constant, and is not the first of its
  // frame. Both of these arrays are large enough, but only the three uses of `shared` meet the other conditions.
  const copied = new Uint8Array(40_000).fill(1)
  const shared = new Uint8Array(40_000).fill(2)
  const batch = new FrameBatch()

  // In this frame, `copied` is the first part.
  const constantParts = [copied, shared, shared, Uint8Array.of(3), shared]
  const firstFrame = Buffer.concat(constantParts)
  const isPayloadConstant = true
  batch.add(constantParts, firstFrame.length, isPayloadConstant)

  // In this frame, `copied` is not the first part, but is not declared constant.
  const reusableParts = [Uint8Array.of(4), copied]
  const secondFrame = Buffer.concat(reusableParts)
  batch.add(reusableParts, secondFrame.length)

  const expected = encodeFrames([firstFrame, secondFrame])
  expect(batch.length).toBe(expected.length)

  // `takePieces` empties the batch, and returns its bytes as a list of copied and shared arrays. Neither the caller's
  // reuse of a part nor the next frame may change them.
  copied.fill(9)
  const pieces = batch.takePieces()
  batch.add([Uint8Array.of(9, 9, 9)], 3)

  expect(pieces.filter((piece) => piece === shared)).toHaveLength(3)
  expect(Buffer.concat(pieces).equals(expected)).toBe(true)
  expect([...batch.gathered()]).toEqual([3, 0, 0, 0, 9, 9, 9])
})
