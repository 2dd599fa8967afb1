import type { LimitName } from '../counters.ts'
import { ConnectionError, ErrorCode } from './frames.ts'

const periodMs = 1000

/** Per-second limits on frames that cause work but are not requests. Well-behaved clients stay below them. */
export interface FrameRates {
  /**
   * The limit on streams that the client resets right after opening them, or makes the server reset through a stream
   * error (CVE-2023-44487, CVE-2025-8671).
   */
  readonly resetsPerSecondMax: number
  readonly pingsPerSecondMax: number
  /** The limit on individual settings, not only on SETTINGS frames. */
  readonly settingsPerSecondMax: number
  /** The limit on empty DATA, HEADERS and CONTINUATION frames. */
  readonly emptyFramesPerSecondMax: number
  /**
   * The limit on all other frames: needless window updates, PRIORITY, CONTINUATION, frames of unknown types, and frames
   * on closed streams.
   */
  readonly controlFramesPerSecondMax: number
}

/** The kinds of limited frames. Each value is an index into the arrays below. */
export const FrameKind = { reset: 0, ping: 1, setting: 2, empty: 3, control: 4 } as const
type FrameKind = (typeof FrameKind)[keyof typeof FrameKind]

const limitNames: readonly LimitName[] = ['resets', 'pings', 'settings', 'empty_frames', 'control_frames']
/**
 * The extra frames that each response allows the peer, indexed by `FrameKind`: reset, ping, setting, empty, control.
 * Well-behaved clients send PINGs, window updates and resets along with their calls.
 */
const allowancePerResponse: readonly number[] = [1, 4, 0, 4, 4]
/** A long response counts as one more response for each this many bytes, which is the size of a DATA frame. */
const bytesPerResponse = 16 * 1024

/**
 * Limits the work that a peer can cause without making requests (CVE-2019-9512 to 9518, CVE-2023-44487,
 * CVE-2024-27316). Each kind of frame has an allowance per second, which grows with every response.
 */
export class FrameRateLimit {
  private readonly maxima: readonly number[]
  /** The frames of each kind in the current period. */
  private readonly counts: number[] = [0, 0, 0, 0, 0]
  /** The total number of responses. */
  private responses = 0
  /**
   * The number of responses when the current period began, and when the previous one began. Responses of the previous
   * period still raise the limits, because a client may react to a burst of responses after the period has ended.
   */
  private earnedBeforeCurrent = 0
  private earnedBeforePrevious = 0
  private periodStart: number

  constructor(rates: FrameRates, now: number) {
    this.periodStart = now
    this.maxima = [
      rates.resetsPerSecondMax,
      rates.pingsPerSecondMax,
      rates.settingsPerSecondMax,
      rates.emptyFramesPerSecondMax,
      rates.controlFramesPerSecondMax,
    ]
  }

  /**
   * Counts one frame from the peer, and throws `ConnectionError` if it has sent too many of that kind. `sentBytes` is
   * the total size of the long messages that this side has sent to the peer.
   */
  count(kind: FrameKind, now: number, sentBytes: number): void {
    const totalResponses = this.responses + sentBytes / bytesPerResponse
    if (now - this.periodStart >= periodMs) {
      this.periodStart = now
      this.earnedBeforePrevious = this.earnedBeforeCurrent
      this.earnedBeforeCurrent = totalResponses
      this.counts.fill(0)
    }

    const counted = (this.counts[kind] ?? 0) + 1
    this.counts[kind] = counted

    const recentResponses = totalResponses - this.earnedBeforePrevious
    const allowed = (this.maxima[kind] ?? 0) + recentResponses * (allowancePerResponse[kind] ?? 0)
    if (counted <= allowed) return

    const name = limitNames[kind]
    throw new ConnectionError(
      ErrorCode.enhanceYourCalm,
      `too many ${name?.replace('_', ' ')} a second: ${counted}, at most ${this.maxima[kind]} are allowed`,
      name,
    )
  }

  requestAnswered(): void {
    this.responses++
  }
}
