import type { Message } from '../proto/interface.ts'
import { jsonPieces } from './proto-to-json.ts'

/** The most bytes to copy in one tick. */
const joinedPerTick = 2 * 1024 * 1024

/**
 * Returns the JSON text of a protobuf response, in pieces for a `JsonWriter`. The response is `message` followed by the
 * parts in `tail`. `message` is copied at once, because its buffer is reused.
 *
 * The parts are first joined into one buffer, which may take several ticks of the event loop. A piece that is undefined
 * has no text, and tells the writer to continue in the next tick.
 */
export function joinedJson(
  type: Message,
  message: Uint8Array,
  tail: readonly Uint8Array[],
): Iterable<string | undefined> {
  return joinAndConvert(type, [new Uint8Array(message), ...tail])
}

function* joinAndConvert(type: Message, parts: Uint8Array[]): Generator<string | undefined> {
  const length = parts.reduce((sum, part) => sum + part.length, 0)
  const whole = Buffer.allocUnsafe(length)
  let offset = 0
  let offsetAtTickStart = 0

  // Each part is removed from the list as it is copied, so that it can be freed.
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
