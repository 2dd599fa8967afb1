import { Malformed } from '../../../packages/synod/src/core/index.ts'
import { FrameReader } from '../../../packages/synod/src/runtime/transport/frames.ts'
import { written } from '../../formats/format.ts'
import { joined, mutate, pieces } from '../draw.ts'
import { accepts, check, type Target } from '../target.ts'

/** Describes the frames in the chunks, and whether the reader accepted them, as a text that can be compared. */
function framesIn(chunks: readonly Uint8Array[]): string {
  const reader = new FrameReader()
  const found: string[] = []
  const take = (frame: Uint8Array): void => void found.push(Buffer.from(frame).toString('hex'))
  const isAccepted = accepts(() => chunks.forEach((chunk) => reader.push(chunk.slice(), take)), Malformed)
  return `${found.join()} ${isAccepted ? 'accepted' : 'rejected'}`
}

/** The frames of a peer connection, each prefixed with its length. The result must not depend on where the socket splits them. */
export const frames: Target = {
  input(draw) {
    const all = Array.from({ length: 1 + draw.below(5) }, () =>
      written((out) => out.bytes(draw.bytes(12 + draw.below(100)))),
    )
    return mutate(draw, joined(...all), all)
  },
  run(input, draw) {
    const whole = framesIn([input])
    check(framesIn(pieces(draw, input)) === whole, 'the same frames, however the bytes arrive')
    return whole.endsWith('accepted')
  },
}
