// A _local event_ is any event at a node other than the delivery of a message in flight, such as a timeout or a crash.
// This file works out which of them are possible, given the node's _image_: its memory, timers and disk.

import { notPromise, type TimerName } from '../../core/index.ts'
import type { Budget, Counter } from './budget.ts'
import type { ImageOf, LostRecords, NodeEvent } from './image.ts'
import { underAllRenamings, type Names } from './names.ts'
import type { EnvironmentOf, MessageOf, Participant, StateOf, System } from './system.ts'

/** A local event, with its limit. */
export interface LimitedEvent<Message> {
  readonly event: NodeEvent<Message>
  /** Counts events of this kind against a limit, such as "two crashes". Undefined if there is no such limit. */
  readonly counter: Counter | undefined
}

/**
 * Lists the local events of a node with this image, in the order in which a search tries them.
 *
 * `system` is the user's description of the nodes, whose `bounds` keep the search finite. `budget` has a counter
 * for each kind of event that those bounds limit. `renamings` has the permutations of the node names, if the search
 * merges states that differ only in those names (symmetry reduction).
 */
export function listLocalEvents<P extends Participant, Env extends EnvironmentOf<P>, History>(
  image: ImageOf<P>,
  system: System<P, Env, History>,
  budget: Budget,
  renamings: readonly Names[],
): LimitedEvent<MessageOf<P>>[] {
  const { inputs = [], damage, fires } = system.bounds ?? {}
  const { recovers = true, byzantine = {} } = system
  if (image.phase === 'down' && recovers) return [{ event: { type: 'restart' }, counter: undefined }]
  if (image.phase !== 'up') return []

  const events: LimitedEvent<MessageOf<P>>[] = []
  const add = (event: NodeEvent<MessageOf<P>>, counter?: Counter): void => {
    events.push({ event, counter })
  }
  // With the function `fires`, the user may keep a timer from firing in some states. Its answer must not be a promise,
  // and must be the same under every renaming of the nodes. Otherwise this throws.
  const mayFire = (timer: TimerName, state: StateOf<P>): boolean => {
    if (fires === undefined) return true

    return underAllRenamings('`fires`', renamings, (renamed) => {
      const answer = fires(renamed(timer), renamed(state))
      return notPromise(answer, 'the bound', 'fires')
    })
  }

  // A sync makes the records that the node has written durable.
  if (image.unsynced.length > 0) add({ type: 'sync' })
  for (const timer of image.timers) {
    if (mayFire(timer, image.state)) add({ type: 'timeout', timer }, budget.timer(timer))
  }
  // An input is a client's call. The event names it by its index in `inputs`.
  for (const input of inputs.keys()) add({ type: 'input', input }, budget.input(input))

  if (budget.crash !== undefined) add({ type: 'crash' }, budget.crash)

  // A search may damage one node's disk, once. Only that node's image has a `journal`, the list of records that can be
  // lost, and only until the damage has happened. So this event needs no counter.
  if (image.journal !== undefined) {
    for (const lost of possibleLosses(image.journal.length, damage?.gaps === true)) add({ type: 'damage', ...lost })
  }

  // A Byzantine node's messages are never in flight. Each can arrive at any time, as a local event.
  for (const [from, messages] of Object.entries(byzantine)) {
    for (const message of messages) add({ type: 'deliver', from, message })
  }
  return events
}

/**
 * Lists the ways in which a journal of this length can lose records. A loss is `count` consecutive records, after which
 * `later` records survive. Without `gaps`, only the end of the journal can be lost.
 */
function possibleLosses(length: number, gaps: boolean): LostRecords[] {
  const losses: LostRecords[] = []
  for (let count = 1; count <= length; count++) losses.push({ count, later: 0 })
  if (!gaps) return losses

  for (let later = 1; later < length; later++)
    for (let count = 1; count + later <= length; count++) losses.push({ count, later })
  return losses
}
