// Shows the FLP impossibility result in the playground: a run of Paxos in which an adversary, the scheduler, keeps the
// members from deciding.
//
// A configuration is a state of the whole system. Its valence says which values can still be decided: it is bivalent
// if both 0 and 1 can, and otherwise 0-valent or 1-valent. At each step, the scheduler takes the event that has waited
// longest, unless that would end the bivalence. In that case it holds the event back, and takes another one first.
// A `SchedulerChoice` describes one such step:
//
//   the `oldest` event would lead to this `valence`   the `next` event is
//   bivalent                                          the oldest one
//   0-valent or 1-valent                              another one, and the oldest is held back
//
// The run is a path through a model of Paxos. A `Space` is such a model, and it identifies each event by a number.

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
  /** Set if the scheduler holds back the oldest event, because only `value` could be decided after it. */
  readonly held: { readonly event: Phrase; readonly value: string } | undefined
}

/** What the picture of this lesson reads. Each result takes a search through the model, and is cached. */
export interface ValenceScheduler extends Scheduler {
  /** The configuration at a step of the path. */
  junction(step: number): Junction | undefined
  /** The only value that can be decided from these inputs, such as `011`. Undefined if both values can. */
  outcome(inputs: string): string | undefined
}

/** The page shows the members and messages as for Paxos, but with another picture, and with the scheduler's reasons. */
export const explored: ExploredLens = {
  ...paxos,
  lens: { ...paxos.lens, picture: 'valence' },
  scheduler: (space: Space & Shows, exploration: Exploration) => valenceScheduler(space as FlpSpace, exploration),
}

export { explorableFlp as model }

function valenceScheduler(space: FlpSpace, { path }: Exploration): ValenceScheduler {
  // `scheduler.consider(step)` searches for the choice at a step. It is a generator, so that its caller can pause it.
  const scheduler = new FlpScheduler(space, path)

  return {
    junction: cached((step) => {
      const choice = runToCompletion(scheduler.consider(step))
      return choice && junctionOf(space, choice)
    }),
    outcome: cached((inputs) => onlyValue(initialValence(inputs))),
    *explain(step) {
      const choice = yield* scheduler.consider(step)
      return choice === undefined ? [] : explainChoice(space, choice)
    },
  }
}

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

/**
 * Converts the scheduler's choice for the picture. `oldest` is the event that has waited longest, and `next` is the one
 * that the scheduler takes.
 */
function junctionOf(
  space: FlpSpace,
  { next, oldest, valence: valenceAfterOldest, futures }: SchedulerChoice,
): Junction {
  const value = onlyValue(valenceAfterOldest)
  return {
    futures,
    taken: next === undefined ? undefined : arrowLabel(space, next),
    held: value === undefined ? undefined : { event: arrowLabel(space, oldest), value },
  }
}

/** Names an event briefly, for an arrow in the picture. An event is either a delivery or a timeout. */
function arrowLabel(space: FlpSpace, event: number): Phrase {
  const { delivery } = space.happening(event)
  // In a `phrase` template, an array is shown as highlighted member names.
  const actor = [space.actor(event) ?? '']
  if (delivery === undefined) return phrase`${actor} times out`

  return phrase`${actor} gets “${paxos.say(delivery.envelope.message).text}”`
}

/** Explains the scheduler's choice to the student. `waited` is the age of the oldest event, in steps. */
function explainChoice(space: FlpSpace, choice: SchedulerChoice): readonly Phrase[] {
  const { next, oldest, waited, valence: valenceAfterOldest } = choice
  if (next === undefined) return [phrase`The path ends here. The scheduler could go on like this forever.`]

  // A phrase is an array of pieces, so phrases are joined by spreading them.
  const hasWaited = [...phrase`It has waited longest, `, ...phrase`for ${waited} ${waited === 1 ? 'step' : 'steps'}`]
  if (next === oldest)
    return [
      ['Next: ', ...eventPhrase(space, next)],
      [...hasWaited, '. Both 0 and 1 can still be decided after it.'],
    ]

  // The valence of an event that is held back is `0-valent` or `1-valent`.
  const value = valenceAfterOldest.charAt(0)
  return [
    ['Held back: ', ...eventPhrase(space, oldest)],
    [...hasWaited, `. But if it came now, only ${value} could be decided. So something else comes first:`],
    eventPhrase(space, next),
  ]
}

/** Names an event in full, for the explanation. Unlike `arrowLabel`, it includes the sender of a message. */
function eventPhrase(space: FlpSpace, event: number): Phrase {
  const { text, delivery } = space.happening(event)
  if (delivery === undefined) return marked(text, space.nodes)
  const { from, to, message } = delivery.envelope
  return phrase`“${paxos.say(message).text}” from ${[from]} to ${[to]}`
}
