import type { Sender, Stream } from './flow.ts'
import { ConnectionError, defaultMaxFrameSize, ErrorCode, maxWindow, protocolError, Setting } from './frames.ts'
import type { HeaderEncoder } from './hpack.ts'

/** A frame's length has 24 bits. */
const largestFrameSize = 0xff_ffff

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
      // Larger frames bring no gain, and would delay other streams.
      sender.maxFrameSize = Math.min(value, 4 * defaultMaxFrameSize)
      return true
    case Setting.enablePush:
      // Synod never pushes, so the value is only checked.
      if (value > 1) throw protocolError(`ENABLE_PUSH is 0 or 1, not ${value}`)
      return true
    default:
      return false
  }
}
