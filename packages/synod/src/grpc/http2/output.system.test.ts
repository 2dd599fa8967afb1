import fc from 'fast-check'
import { Socket } from 'node:net'
import { expect, test } from 'vitest'
import { Output } from './output.ts'

// `Output` reuses its buffer, but a socket may read the bytes that it was given much later. This test writes random
// frames to such a socket, and checks that exactly those bytes come out.

const frameType = 7
const noFlags = 0
const streamId = 1

/** A socket that either consumes its bytes immediately or holds on to them, as the test chooses. */
class HoldingSocket extends Socket {
  /** Whether the next write is held until `release`. */
  holds = false
  private readonly taken: Buffer[] = []
  private finish: (() => void) | undefined

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.accept([chunk], done)
  }

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    this.accept(
      chunks.map(({ chunk }) => chunk),
      done,
    )
  }

  private accept(chunks: readonly Buffer[], done: () => void): void {
    // Held chunks are read only when they are released.
    const finish = (): void => {
      this.taken.push(...chunks.map((chunk) => Buffer.from(chunk)))
      done()
    }
    if (this.holds) this.finish = finish
    else finish()
  }

  release(): void {
    this.holds = false
    const { finish } = this
    this.finish = undefined
    finish?.()
  }

  get written(): Buffer {
    return Buffer.concat(this.taken)
  }
}

/**
 * Each step writes one frame of `length` bytes. `holds` makes the socket hold what it is given, `flushes` passes the
 * output to the socket after the frame, and `releases` then lets the socket finish the write that it holds.
 */
const randomSteps = fc.array(
  fc.record({ length: fc.nat({ max: 60_000 }), holds: fc.boolean(), releases: fc.boolean(), flushes: fc.boolean() }),
  { maxLength: 30 },
)

test('bytes passed to a socket stay unchanged however long it holds them', async () => {
  await fc.assert(
    fc.asyncProperty(randomSteps, async (steps) => {
      const socket = new HoldingSocket()
      const output = new Output(socket)
      const expected: Buffer[] = []

      for (const [i, { length, holds, releases, flushes }] of steps.entries()) {
        const payload = Buffer.alloc(length, i)
        socket.holds = holds
        output.frame(frameType, noFlags, streamId, length)
        output.bytes(payload, 0, length)
        if (flushes || i === steps.length - 1) output.flush()

        // The header has a length of three bytes, the type, the flags, and a stream ID of four bytes.
        const header = Buffer.from([0, length >>> 8, length & 0xff, frameType, noFlags, 0, 0, 0, streamId])
        expected.push(header, payload)
        if (releases) socket.release()
      }

      while (socket.writableLength > 0) {
        socket.release()
        await new Promise((resolve) => setImmediate(resolve))
      }

      expect(socket.written.equals(Buffer.concat(expected))).toBe(true)
      socket.destroy()
    }),
    { numRuns: 60 },
  )
})
