import type { Duration } from '../plan/draws.ts'

// The temporary faults of a simulated link, which act on its frames (encoded messages), and how several of them combine.

/** A temporary fault on a link. If several overlap, the worst of each kind applies, and the newest `latency`. */
export interface LinkImpairment {
  /** No frame arrives. */
  readonly cut?: boolean
  /** The fraction of frames that is lost, from 0 to 1. */
  readonly loss?: number
  /** The fraction of frames that arrives twice. */
  readonly duplication?: number
  /** The fraction of frames that arrives with a flipped bit. */
  readonly corruption?: number
  /** Each frame takes its own time, and may overtake others. */
  readonly reordering?: boolean
  /** How long a frame takes, instead of the usual time. */
  readonly latency?: Duration
}

export const healthy: LinkImpairment = {}

/** Returns the worst of each kind of fault. Of several latencies, the one that was added last applies. */
export function combine(impairments: ReadonlySet<LinkImpairment>): LinkImpairment {
  if (impairments.size === 0) return healthy

  let worst: LinkImpairment = healthy
  for (const impairment of impairments) {
    const latency = impairment.latency ?? worst.latency
    worst = {
      cut: impairment.cut === true || worst.cut === true,
      reordering: impairment.reordering === true || worst.reordering === true,
      loss: Math.max(impairment.loss ?? 0, worst.loss ?? 0),
      duplication: Math.max(impairment.duplication ?? 0, worst.duplication ?? 0),
      corruption: Math.max(impairment.corruption ?? 0, worst.corruption ?? 0),
      ...(latency === undefined ? {} : { latency }),
    }
  }
  return worst
}
