import type { LimitName } from '../limit-names.ts'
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

/** The kinds of limited frames. They are small integers, so that each can serve as an index into an array. */
export const FrameKind = { reset: 0, ping: 1, setting: 2, empty: 3, control: 4 } as const
type FrameKind = (typeof FrameKind)[keyof typeof FrameKind]

/** The name under which each kind's limit appears in the counters. */
const limitNames: Readonly<Record<FrameKind, LimitName>> = {
  [FrameKind.reset]: 'resets',
  [FrameKind.ping]: 'pings',
  [FrameKind.setting]: 'settings',
  [FrameKind.empty]: 'empty_frames',
  [FrameKind.control]: 'control_frames',
}

/**
 * Well-behaved clients send PINGs, window updates and resets along with their calls, so a busy client needs higher
 * limits. Each response allows the peer this many extra frames.
 */
const allowancePerResponse: Readonly<Record<FrameKind, number>> = {
  [FrameKind.reset]: 1,
  [FrameKind.ping]: 4,
  [FrameKind.setting]: 0,
  [FrameKind.empty]: 4,
  [FrameKind.control]: 4,
}

/** A long response counts as several: one more for every 16 KiB, which is the size of a DATA frame. */
const bytesPerResponse = 16 * 1024

/**
 * Limits the work that a peer can cause without making requests (CVE-2019-9512 to 9518, CVE-2023-44487,
 * CVE-2024-27316). Each kind of frame has an allowance per second, which grows with every response.
 */
export class FrameRateLimit {
  /** The limit of each `FrameKind` before the allowance for responses is added. */
  private readonly baseLimits: readonly number[]
  /** The number of frames of each `FrameKind` in the current period. */
  private readonly counts: number[] = [0, 0, 0, 0, 0]
  /** The number of answered requests. `count` adds the share of long responses, which gives the total of responses. */
  private answeredRequests = 0
  // That total at the start of the current period, and of the previous one. The responses of both periods raise the
  // limits, because a client may react to a burst of responses only after the period has ended.
  private responsesBeforeCurrentPeriod = 0
  private responsesBeforePreviousPeriod = 0
  private periodStart: number

  constructor(rates: FrameRates, now: number) {
    this.periodStart = now
    // In the order of `FrameKind`.
    this.baseLimits = [
      rates.resetsPerSecondMax,
      rates.pingsPerSecondMax,
      rates.settingsPerSecondMax,
      rates.emptyFramesPerSecondMax,
      rates.controlFramesPerSecondMax,
    ]
  }

  /**
   * Counts one frame from the peer, and throws `ConnectionError` if it has sent too many of that kind. `sentBytes` is
   * the total size of the messages that this side had to queue before it sent them, as it does with long ones.
   */
  count(kind: FrameKind, now: number, sentBytes: number): void {
    const totalResponses = this.answeredRequests + sentBytes / bytesPerResponse
    if (now - this.periodStart >= periodMs) {
      this.periodStart = now
      this.responsesBeforePreviousPeriod = this.responsesBeforeCurrentPeriod
      this.responsesBeforeCurrentPeriod = totalResponses
      this.counts.fill(0)
    }

    const counted = (this.counts[kind] ?? 0) + 1
    this.counts[kind] = counted

    const recentResponses = totalResponses - this.responsesBeforePreviousPeriod
    const allowed = (this.baseLimits[kind] ?? 0) + recentResponses * allowancePerResponse[kind]
    if (counted <= allowed) return

    const name = limitNames[kind]
    throw new ConnectionError(
      ErrorCode.enhanceYourCalm,
      `too many ${name.replace('_', ' ')} a second: ${counted}, at most ${this.baseLimits[kind]} are allowed`,
      name,
    )
  }

  /** Counts a response, which raises the limits. */
  requestAnswered(): void {
    this.answeredRequests++
  }
}
