import { defaultMemberOptions, type MemberOptions } from '../../member/index.ts'

// How fast the computers of `simulateReplicas` are, and the timeouts that suit them. Times are in milliseconds.

/**
 * Slow links and disks, so that most crashes hit commands in flight. A message or a sync takes 1 to 10 ms. One message
 * in 50 is a straggler, which takes 100 ms longer.
 */
export const slowLinksAndDisks = {
  latency: { kind: 'stragglers', min: 1, max: 10, straggle: 100 },
  syncTime: { kind: 'uniform', min: 1, max: 10 },
} as const

/**
 * Each seed makes some members slower still. These are the longest times that it may add to applying a command, to a
 * disk sync, and to a round trip. They are low because a user's test needs progress throughout. Round trips get no
 * extra delay, since `slowLinksAndDisks` already delays every message.
 */
export const bottleneckLimits = { apply: 12, sync: 5, roundTrip: 0 }

/** A short wait (`patience`) before a proposal is repeated, so that retries overlap with their first attempts. */
export const quickRetries: Pick<MemberOptions, 'proposals'> = {
  proposals: { ...defaultMemberOptions.proposals, patience: 200 },
}

/** The engine's settings: short timeouts, and messages that fit into the small journal files of a simulation. */
export const crashFaultTiming = { electionTimeoutMin: 150, heartbeatInterval: 15, maxMessageBytes: 4096 }

/** A Byzantine engine needs longer timeouts. It has more rounds, each as long as the slowest member of a quorum. */
export const byzantineTiming = { electionTimeoutMin: 800, heartbeatInterval: 100 }
