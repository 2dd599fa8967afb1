import type { Milliseconds, NodeId, RandomState } from '../../../core/index.ts'
import { defaultPbftOptions } from '../../../protocols/pbft/index.ts'
import { chance, pick, within } from '../../../simulator/index.ts'
import { nodeNames } from '../../simulation/node-names.ts'
import { bulkRequestBytes, type Setup } from './conditions.ts'

// The figures that "Large requests" in the protocol's README promises. The contests do not import the engine's.

const mebibyte = 1024 * 1024
export const requestBytesMax: number = 15 * mebibyte
/** The narrowest supported link, in bytes per millisecond. */
export const linkSpeedMin = 1250

/** Twice the default, so that the largest request takes fewer intervals. */
const statusInterval = 200
const viewChangeTimeout = 10 * statusInterval

/** Why the requests of a timed contest are slow. */
export const delayCauses = ['slow network', 'large request', 'faulty primary'] as const

/** What stays the same throughout one timed contest. */
export interface TimedConditions extends Setup {
  /** The honest members that make one request after another. */
  readonly writers: readonly NodeId[]
  /** What their commands hold: a text, or a number of bytes. */
  readonly payload: string | number
  /** The usual delay of a message. A few take half as long. */
  readonly latency: Milliseconds
  /** Whether the engines see that delay as distance, and so pipeline. Otherwise their machines are overloaded. */
  readonly isDistant: boolean
  /** The size of the contest's one large request, or 0 if it has none. */
  readonly largeBytes: number
  /** For how long a faulty primary holds each pre-prepare back. */
  readonly stalling: Milliseconds
  /** The size of the message that a faulty replica pretends to be sending at all times. Its links are always busy. */
  readonly announcedBytes: number
}

export function drawTimedConditions(random: RandomState, cause: (typeof delayCauses)[number]): TimedConditions {
  const voters = nodeNames(cause === 'slow network' ? 4 : pick(random, [4, 4, 5]))
  const options = {
    ...defaultPbftOptions,
    instance: 'contest',
    checkpointInterval: 8,
    window: 64,
    statusInterval,
    viewChangeTimeout,
    fastFailover: chance(random, 0.5),
  }
  const setup = { voters, options, changes: [], faulty: [], frail: [], writers: voters, payload: 'write' }
  const fast = { ...setup, latency: 0, isDistant: false, largeBytes: 0, stalling: 0, announcedBytes: 0 }

  if (cause === 'large request') return { ...fast, largeBytes: within(random, mebibyte, requestBytesMax) }
  if (cause === 'slow network') {
    const isDistant = chance(random, 0.6)
    // A request takes four messages in a row, which must fit into the timeout.
    return { ...fast, isDistant, latency: isDistant ? statusInterval : viewChangeTimeout / 5 }
  }

  // A lone writer cannot replace the primary by itself, so the other backups must time its request too.
  const isStuck = chance(random, 0.55)
  const writerCount = isStuck ? pick(random, [1, 1, voters.length]) : voters.length
  return {
    ...fast,
    faulty: voters.slice(0, 1),
    writers: voters.slice(1, 1 + writerCount),
    payload: pick(random, ['write', bulkRequestBytes, bulkRequestBytes]),
    stalling: isStuck ? Infinity : statusInterval * within(random, 8, 14),
    announcedBytes: mebibyte * pick(random, [0, 2, 15, 20, 100, 1000]),
  }
}
