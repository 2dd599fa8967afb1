// Shows the FLP impossibility result in the playground, as a path of Paxos under an adversarial scheduler. The
// scheduler delivers the oldest message, unless that would leave only one value that can be decided. A configuration (a
// state of the whole system) is bivalent while both 0 and 1 can still be decided.

import type { Exploration, Shows, Space } from 'synod/internal/explorer'
import {
  explorableFlp,
  FlpScheduler,
  initialValence,
  type FlpSpace,
  type Future,
  type SchedulerChoice,
} from 'synod/internal/lab/flp'
import type { ExploredLens } from '../recording/explored-lens.ts'
import { marked, phrase, type Phrase } from '../recording/phrase.ts'
import type { Scheduler } from '../recording/scheduler.ts'
import { explored as paxos } from './paxos.ts'

/** A configuration on the path, and the ways out of it. */
interface Junction {
  /** The values that can still be decided, each with members that could decide it. */
  readonly futures: readonly Future[]
  /** The event that happens next. Undefined at the end of the path. */
  readonly taken: Phrase | undefined
  /** The oldest message, if delivering it now would leave only `value`. */
  readonly held: { readonly event: Phrase; readonly value: string } | undefined
}

/** What the `valence` picture reads. Each result takes a search, and is cached. */
export interface ValenceScheduler extends Scheduler {
  junction(step: number): Junction | undefined
  /** The only value that can be decided from these input bits. Undefined if both can. */
  outcome(inputs: string): string | undefined
}

/** Paxos, and the scheduler that keeps it from deciding. */
export const explored: ExploredLens = {
  ...paxos,
  lens: { ...paxos.lens, picture: 'valence' },
  scheduler: (space: Space & Shows, { path }: Exploration): ValenceScheduler => {
    const scheduler = new FlpScheduler(space as FlpSpace, path)
    return {
      junction: cached((step) => {
        const choice = runToCompletion(scheduler.consider(step))
        return choice && junctionOf(space as FlpSpace, choice)
      }),
      outcome: cached((inputs) => onlyValue(initialValence(inputs))),
      *explain(step) {
        const choice = yield* scheduler.consider(step)
        return choice === undefined ? [] : explainChoice(space as FlpSpace, choice)
      },
    }
  },
}

export { explorableFlp as model }

function cached<Key, Result>(compute: (key: Key) => Result): (key: Key) => Result {
  const results = new Map<Key, Result>()
  return (key) => {
    if (!results.has(key)) results.set(key, compute(key))
    return results.get(key) as Result
  }
}

function runToCompletion<Result>(work: Generator<void, Result>): Result {
  for (;;) {
    const { done, value } = work.next()
    if (done === true) return value
  }
}

/**
 * The only value that can still be decided, or undefined if both can. `valence` is `bivalent`, `0-valent` or
 * `1-valent`.
 */
function onlyValue(valence: string): string | undefined {
  return valence === 'bivalent' ? undefined : valence.charAt(0)
}

function junctionOf(space: FlpSpace, { next, oldest, valence, futures }: SchedulerChoice): Junction {
  const label = (event: number): Phrase => {
    const { delivery } = space.happening(event)
    const actor = [space.actor(event) ?? '']
    return delivery ? phrase`${actor} gets “${paxos.say(delivery.envelope.message).text}”` : phrase`${actor} times out`
  }

  const value = onlyValue(valence)
  return {
    futures,
    taken: next === undefined ? undefined : label(next),
    held: value === undefined ? undefined : { event: label(oldest), value },
  }
}

/** `oldest` is the event that has `waited` longest, and `next` is the one that the scheduler takes. */
function explainChoice(space: FlpSpace, { next, oldest, waited, valence }: SchedulerChoice): readonly Phrase[] {
  const wait = phrase`for ${waited} ${waited === 1 ? 'step' : 'steps'}`
  if (next === undefined) return [phrase`The path ends here. The scheduler could go on like this forever.`]

  if (next === oldest)
    return [
      ['Next: ', ...eventPhrase(space, next)],
      [...phrase`It has waited longest, `, ...wait, '. Both 0 and 1 can still be decided after it.'],
    ]

  return [
    ['Held back: ', ...eventPhrase(space, oldest)],
    [
      ...phrase`It has waited longest, `,
      ...wait,
      `. But if it came now, only ${valence.charAt(0)} could be decided. So something else comes first:`,
    ],
    eventPhrase(space, next),
  ]
}

function eventPhrase(space: FlpSpace, event: number): Phrase {
  const { text, delivery } = space.happening(event)
  if (delivery === undefined) return marked(text, space.nodes)
  const { from, to, message } = delivery.envelope
  return phrase`“${paxos.say(message).text}” from ${[from]} to ${[to]}`
}
