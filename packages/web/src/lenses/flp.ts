import type { Exploration, Shows, Space } from 'synod/internal/explorer'
import { explorableFlp, FlpScheduler, type FlpSpace, type SchedulerChoice } from 'synod/internal/lab/flp'
import type { ExploredLens } from '../recording/explored-lens.ts'
import { marked, phrase, type Phrase } from '../recording/phrase.ts'
import type { Scheduler } from '../recording/scheduler.ts'
import { explored as paxos } from './paxos.ts'

/** Paxos, and the scheduler that keeps it from deciding. */
export const explored: ExploredLens = {
  ...paxos,
  scheduler: (space: Space & Shows, { path }: Exploration): Scheduler => {
    const scheduler = new FlpScheduler(space as FlpSpace, path)
    return {
      *explain(step) {
        const choice = yield* scheduler.consider(step)
        return choice === undefined ? [] : explained(space as FlpSpace, choice)
      },
    }
  },
}

export { explorableFlp as model }

function explained(space: FlpSpace, { next, oldest, waited, valence }: SchedulerChoice): readonly Phrase[] {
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
