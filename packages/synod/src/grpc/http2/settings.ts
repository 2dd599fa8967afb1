import type { Sender } from './flow.ts'
import type { Stream } from './stream.ts'
import { ConnectionError, defaultMaxFrameSize, ErrorCode, maxWindow, protocolError, Setting } from './frames.ts'
import type { HeaderEncoder } from './hpack-encoder.ts'

/** The highest maximum frame size that a peer may announce, because a frame's length has 24 bits. */
const largestFrameSize = 0xff_ffff
/** This side sends no larger frames even if the peer allows them. They bring no gain, and would delay other streams. */
const sentFrameSizeMax = 4 * defaultMaxFrameSize

/**
 * Applies one entry of the peer's SETTINGS frame, if it is a setting that client and server treat alike (RFC 9113
 * §6.5.2). Returns false for any other setting, which the caller must handle. Throws `ConnectionError` for a bad value.
 */
export function applySetting(
  id: number,
  value: number,
  encoder: HeaderEncoder,
  sender: Sender,
  streams: ReadonlyMap<number, Stream>,
): boolean {
  switch (id) {
    case Setting.headerTableSize:
      encoder.limitTable(value)
      return true
    case Setting.initialWindowSize:
      if (value > maxWindow) {
        throw new ConnectionError(ErrorCode.flowControlError, `an initial window of ${value} bytes`)
      }
      sender.setInitialStreamWindow(value, streams.values())
      return true
    case Setting.maxFrameSize:
      if (value < defaultMaxFrameSize || value > largestFrameSize) {
        throw protocolError(`a maximum frame size of ${value} bytes`)
      }
      sender.maxFrameSize = Math.min(value, sentFrameSizeMax)
      return true
    case Setting.enablePush:
      // Synod never pushes, so the value is only checked.
      if (value > 1) throw protocolError(`ENABLE_PUSH is 0 or 1, not ${value}`)
      return true
    default:
      return false
  }
}
