import type { Milliseconds, RandomState } from '../../core/index.ts'
import { between, chance, pick, within } from './draws.ts'
import type { Action, AimedLinks, Role, Step } from './strikes.ts'

/**
 * Generates random times and single steps for strikes. A strike is a script of faults in a simulated run. Its steps
 * name their target by role, such as `leader`, and `for` is how long a step's fault lasts.
 *
 * Times are multiples of `pace`, which is close to the election timeout. `pick` chooses each item of a list with the
 * same probability, so an item that is listed twice is twice as likely.
 */
export class StepGenerator {
  readonly stream: RandomState
  readonly pace: Milliseconds

  constructor(stream: RandomState, pace: Milliseconds) {
    this.stream = stream
    this.pace = pace
  }

  /** A time that is no longer than a round trip or a disk sync. Half of the time it is 0. */
  instant(): Milliseconds {
    return chance(this.stream, 0.5) ? 0 : this.time(0, pick(this.stream, [0.003, 0.03]))
  }

  /** A time that is too short for a timeout. */
  brief(): Milliseconds {
    return this.time(0.001, pick(this.stream, [0.02, 0.3]))
  }

  /** A time that is long enough for an election. */
  long(): Milliseconds {
    return this.time(1.2, 3)
  }

  briefOrLong(): Milliseconds {
    return chance(this.stream, 0.5) ? this.brief() : this.long()
  }

  /** A time between these multiples of the pace. */
  time(min: number, max: number): Milliseconds {
    return Math.round(this.pace * between(this.stream, min, max))
  }

  /** A random fault at this member, of any kind that destroys no durable data. */
  fault(target: Role): Action {
    // Some of the faults below hit the target's links: those to it (`in`), from it (`out`), or both. With `except`, its
    // links with one follower are spared.
    const direction = pick<AimedLinks['direction']>(this.stream, ['both', 'in', 'out'])
    const exception = chance(this.stream, 0.3) ? { except: 'follower' as const } : undefined
    const links: AimedLinks = { group: [target], direction, ...exception }

    const generate = pick<() => Action>(this.stream, [
      () => this.restart(target, this.brief()),
      () => this.restart(target, this.briefOrLong()),
      // These three pause the whole process, only its disk, or only its state machine.
      () => ({ type: 'stall', target, for: this.briefOrLong() }),
      () => ({ type: 'stalledDisk', target, for: this.briefOrLong() }),
      () => ({ type: 'stalledApply', target, for: this.briefOrLong() }),
      () => this.partition({ group: [target], direction: 'both' }),
      () => this.partition(links),
      () => this.hold(links),
    ])
    return generate()
  }

  /** A crash or a power cut, after which the member starts again. */
  restart(target: Role, downTime: Milliseconds): Action {
    return { type: pick(this.stream, ['crash', 'powerCut'] as const), target, for: downTime }
  }

  /** Cuts the links for long enough to cause an election. With `resets`, both sides notice at once. */
  partition(links: AimedLinks): Action {
    return { type: 'partition', ...links, resets: chance(this.stream, 0.7), for: this.long() }
  }

  /** Holds the messages that are sent on these links during the first `window` ms, and releases them after `for`. */
  hold(links: AimedLinks): Action {
    const period = this.long()
    // Holding all messages keeps their order, as TCP would.
    if (chance(this.stream, 0.5)) return { type: 'hold', ...links, window: period, copies: false, for: period }

    // With a short window, later messages overtake the held ones. With `copies`, only copies are held, so each message
    // arrives twice: once on time, and once late.
    return { type: 'hold', ...links, window: this.time(0.1, 0.5), copies: chance(this.stream, 0.5), for: period }
  }

  /** A crash in which the journal of the frail member (the one whose disk may be damaged) loses its last syncs. */
  truncation(): Action {
    return { type: 'truncation', syncs: pick(this.stream, [1, 1, 2, 3, 8]), for: this.brief() }
  }

  /** A short burst of client requests to one member: `count` of them, `every` milliseconds apart. */
  requests(target: Role): Action {
    const every = pick(this.stream, [this.time(0.001, 0.02), this.time(0.02, 0.2)])
    return { type: 'requests', target, count: within(this.stream, 3, 12), every }
  }

  /** Requests from so many clients that a leader without a quorum can append a long suffix. */
  flood(target: Role): Action {
    const count = within(this.stream, 15, 30)
    return { type: 'requests', target, count, every: this.time(0.003, 0.01), clients: count }
  }

  /** A step that usually causes an election. */
  election(): Step {
    const generate = pick<() => Action>(this.stream, [
      // The leader hands its leadership to a follower.
      () => ({ type: 'transfer', target: 'follower' }),
      () => ({ type: 'crash', target: 'leader', for: this.briefOrLong() }),
      () => ({ type: 'partition', group: ['leader'], direction: 'both', resets: true, for: this.long() }),
      () => ({ type: 'partition', group: ['leader'], direction: 'out', resets: true, for: this.long() }),
      () => this.fault('leader'),
    ])
    return generate()
  }
}
