import { valueLengthMax } from '../messages.ts'

// The limits on the memory that a member spends on its clients. `Budget` counts the current use against them.

const mebibyte = 2 ** 20

/**
 * How much memory all of a member's clients together may use. A call passes through three stages, each with its own
 * limits: its message arrives, its input is decoded, and its response waits to be sent.
 */
export interface Limits {
  /** The number of calls in flight. Beyond this, a call is refused as `overloaded`, and its client repeats it. */
  readonly calls: number
  /** The total length of the messages of the calls in flight. Beyond this, a call is refused in the same way. */
  readonly input: number
  /**
   * The total length of the messages that are still arriving. Beyond this, a long message is refused as `overloaded`.
   */
  readonly partialInput: number
  /** The bytes of heap that all decoded inputs take. Once they have reached this, further calls wait. */
  readonly decodedInput: number
  /**
   * The bytes of heap that one decoded input may take. A larger one is refused for good. This can be above
   * `decodedInput`, because that limit is compared with the use so far, without the new input.
   */
  readonly oneDecodedInput: number
  /** The total length of the responses that are unsent or expected. Beyond this, a call waits. */
  readonly output: number
  /** Like `output`, but for one connection, so that a slow reader does not hold up the others. */
  readonly connectionOutput: number
  /**
   * The last resort: if unsent output and partial input together exceed this, connections are closed. The other limits
   * prevent that, unless results are much larger than expected.
   */
  readonly buffered: number
}

/**
 * Gives clients a fraction of the heap. Most of it is left to the state, and to the copies that a command needs on its
 * way through the log.
 */
export function limitsFor(heapBytes: number): Limits {
  const partialInput = Math.min(heapBytes / 16, 128 * mebibyte)
  const output = Math.min(heapBytes / 8, 256 * mebibyte)
  return {
    // One call for each 16 KiB of heap.
    calls: Math.min(heapBytes / 16_384, 32_768),
    input: Math.min(heapBytes / 8, 64 * mebibyte),
    partialInput,
    decodedInput: heapBytes / 8,
    oneDecodedInput: heapBytes / 4,
    output,
    connectionOutput: output / 16,
    // A message is admitted as long as the use is below the limit. So `partialInput` and `output` can each be exceeded
    // by one message of the greatest length, which must not yet close connections.
    buffered: partialInput + output + 2 * valueLengthMax,
  }
}
