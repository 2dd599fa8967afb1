import type { Milliseconds, RandomState } from '../../core/index.ts'
import { between, chance, pick, within } from './draws.ts'
import type { Action, AimedLinks, Role, Step } from './strikes.ts'

/**
 * Generates the random times and single steps from which strike-patterns.ts builds strikes, the scripted fault sequences
 * that strikes.ts defines. Times are multiples of `pace`, which is close to the election timeout.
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
    const direction = pick<AimedLinks['direction']>(this.stream, ['both', 'in', 'out'])
    const spared = chance(this.stream, 0.3) && { except: 'follower' as const }
    const links: AimedLinks = { group: [target], direction, ...spared }

    const generate = pick<() => Action>(this.stream, [
      () => this.restart(target, this.brief()),
      () => this.restart(target, this.briefOrLong()),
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

  /**
   * Delays the messages on these links. Either it holds all of them, which keeps their order as TCP would, or it holds
   * only those of a short `window`, so that later ones overtake them. With `copies`, they also arrive on time.
   */
  hold(links: AimedLinks): Action {
    const period = this.long()
    if (chance(this.stream, 0.5)) return { type: 'hold', ...links, window: period, copies: false, for: period }

    return { type: 'hold', ...links, window: this.time(0.1, 0.5), copies: chance(this.stream, 0.5), for: period }
  }

  /** A crash in which the journal of the frail member (the one whose disk may be damaged) loses its last syncs. */
  truncation(): Action {
    return { type: 'truncation', syncs: pick(this.stream, [1, 1, 2, 3, 8]), for: this.brief() }
  }

  /** A short burst of client requests to one member. */
  requests(target: Role): Action {
    const every = pick(this.stream, [this.time(0.001, 0.02), this.time(0.02, 0.2)])
    return { type: 'requests', target, count: within(this.stream, 3, 12), every }
  }

  /** A step that usually causes an election. */
  election(): Step {
    const generate = pick<() => Action>(this.stream, [
      () => ({ type: 'transfer', target: 'follower' }),
      () => ({ type: 'crash', target: 'leader', for: this.briefOrLong() }),
      () => ({ type: 'partition', group: ['leader'], direction: 'both', resets: true, for: this.long() }),
      () => ({ type: 'partition', group: ['leader'], direction: 'out', resets: true, for: this.long() }),
      () => this.fault('leader'),
    ])
    return generate()
  }
}
