import type { Message } from '../../proto/interface.ts'
import { jsonPieces } from './proto-to-json.ts'

/** The most bytes to copy in one tick. */
const joinedPerTick = 2 * 1024 * 1024

/**
 * Converts a protobuf response to JSON, and returns the text in pieces. The response consists of `message` followed by
 * the parts in `tail`.
 *
 * The parts must first be joined into one buffer, which is too much work for one tick of the event loop if they are
 * large. So the result may contain undefined in place of a piece. It tells the consumer to continue in the next tick.
 */
export function joinedJson(
  type: Message,
  message: Uint8Array,
  tail: readonly Uint8Array[],
): Iterable<string | undefined> {
  // The generator runs later, when the buffer of `message` may have been reused. So copy the message now.
  return joinAndConvert(type, [new Uint8Array(message), ...tail])
}

function* joinAndConvert(type: Message, parts: Uint8Array[]): Generator<string | undefined> {
  const length = parts.reduce((sum, part) => sum + part.length, 0)
  const whole = Buffer.allocUnsafe(length)
  let offset = 0
  let offsetAtTickStart = 0

  // Remove each part from the list as it is copied, so that it can be freed. Removing is cheap only at the end of an
  // array, hence the reversal.
  parts.reverse()
  for (let part = parts.pop(); part !== undefined; part = parts.pop()) {
    whole.set(part, offset)
    offset += part.length

    if (offset - offsetAtTickStart >= joinedPerTick) {
      offsetAtTickStart = offset
      yield undefined
    }
  }

  yield* jsonPieces(type, whole)
}
