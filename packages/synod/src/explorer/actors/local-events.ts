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
 * Lists the local events of a node with this image, in the order in which a search tries them. `renamings` has the
 * permutations of the node names for symmetry reduction, if that is used.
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
  // Asks the user's bound, and throws if its result is a promise or depends on the names of the nodes.
  const mayFire = (timer: TimerName, state: StateOf<P>): boolean =>
    fires === undefined ||
    underAllRenamings('`fires`', renamings, (renamed) =>
      notPromise(fires(renamed(timer), renamed(state)), 'the bound', 'fires'),
    )

  if (image.unsynced.length > 0) add({ type: 'sync' })
  for (const timer of image.timers) {
    if (mayFire(timer, image.state)) add({ type: 'timeout', timer }, budget.timer(timer))
  }
  for (const input of inputs.keys()) add({ type: 'input', input }, budget.input(input))

  if (budget.crash !== undefined) add({ type: 'crash' }, budget.crash)
  // A search may damage one node's disk, once. Only that node has a journal, and only until then, so this event needs
  // no counter.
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
