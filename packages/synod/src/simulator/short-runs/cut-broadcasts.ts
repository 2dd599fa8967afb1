// A node that crashes in the middle of a broadcast has reached only some of its peers. If no message is ever lost, that
// is the only way in which running nodes come to know different things. A crash at a random time never has this effect,
// because a handler takes no time. So these runs first watch a run, and then repeat it with a crash in a broadcast.

import type { Milliseconds, NodeId, RandomState } from '../../core/index.ts'
import { chance, pick, within } from '../plan/draws.ts'
import type { Fault } from '../plan/faults.ts'
import type { Plan } from '../plan/plan.ts'
import { beginRun, type RunOptions } from '../run.ts'
import type { SimulatedNode } from '../simulated-node.ts'
import type { Subject } from '../subject.ts'
import type { ShortRun } from './short-run-result.ts'

interface Message {
  readonly from: NodeId
  readonly to: NodeId
  readonly sentAt: Milliseconds
}

/** Two or more messages that one node sends at one instant, each to another peer. */
type Broadcast = readonly Message[]

/** The last message that left a node before its crash, and the first that did not. */
interface Cut {
  readonly lastSent: Message
  readonly firstUnsent: Message
}

/**
 * Runs a plan, and then adds up to `crashesMax` crashes to it, one for each further run. It stops at the first
 * violation.
 *
 * Each crash hits the node that got the last message of the previous victim, when it is about to pass on what it has
 * learned. Such a chain keeps a value from the others for one round per crash. It is the run which shows that consensus
 * needs f + 1 rounds.
 */
export function searchCutBroadcasts<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  calmPlan: Plan,
  { stream, crashesMax }: { readonly stream: RandomState; readonly crashesMax: number },
  options: Pick<RunOptions, 'beat'>,
): ShortRun {
  const crashes: Fault[] = []
  let events = 0
  let cut: Cut | undefined
  const victims = new Set<NodeId>()

  for (;;) {
    const plan = { ...calmPlan, faults: calmPlan.faults.concat(crashes) }
    const messages: Message[] = []
    const run = beginRun(subject, plan, options, {
      sent: ({ from, to }) => void messages.push({ from, to, sentAt: run.now }),
    })
    const { violation, trace } = run.outcome()
    events += trace.count
    if (violation !== undefined) return { events, failedPlan: plan }
    if (victims.size === crashesMax) return { events, failedPlan: undefined }

    // A message to a crashed node tells nobody anything, so it makes no difference where among those a crash comes.
    const heard = messages.filter(({ to }) => !victims.has(to))
    const candidates = cut === undefined ? sentBy(pick(stream, plan.nodes), heard) : sentAfter(cut.lastSent, heard)
    cut = drawCut(stream, broadcastsIn(candidates))
    if (cut === undefined) return { events, failedPlan: undefined }

    victims.add(cut.firstUnsent.from)
    crashes.push(crashBefore(cut.firstUnsent, messages, plan.duration))
  }
}

function sentBy(node: NodeId, messages: readonly Message[]): Message[] {
  return messages.filter(({ from }) => from === node)
}

/** Returns what the receiver of `earlier` has sent since. */
function sentAfter(earlier: Message, messages: readonly Message[]): Message[] {
  return sentBy(earlier.to, messages).filter(({ sentAt }) => sentAt > earlier.sentAt)
}

/** Divides the messages of one node into broadcasts. */
function broadcastsIn(messages: readonly Message[]): Broadcast[] {
  const groups: Message[][] = []
  for (const message of messages) {
    const group = groups.at(-1)
    const continuesGroup = group?.every(({ to, sentAt }) => sentAt === message.sentAt && to !== message.to) === true
    if (continuesGroup) group.push(message)
    else groups.push([message])
  }
  return groups.filter((group) => group.length > 1)
}

/** Chooses where a crash interrupts one of these broadcasts. Returns undefined if there are none. */
function drawCut(stream: RandomState, broadcasts: readonly Broadcast[]): Cut | undefined {
  if (broadcasts.length === 0) return undefined

  // Early broadcasts are the most likely to carry news, and news is hidden best if only one peer gets it.
  const broadcast = broadcasts.find(() => chance(stream, 0.5)) ?? pick(stream, broadcasts)
  const reached = chance(stream, 0.5) ? 1 : within(stream, 1, broadcast.length - 1)

  const [lastSent, firstUnsent] = broadcast.slice(reached - 1)
  return lastSent && firstUnsent && { lastSent, firstUnsent }
}

/** Returns a crash that lasts until `end`, and comes just before this one of the run's messages. */
function crashBefore(unsent: Message, messages: readonly Message[], end: Milliseconds): Fault {
  const node = unsent.from
  const at = Math.floor(unsent.sentAt)
  const sentSince = sentBy(node, messages).filter(({ sentAt }) => sentAt >= at)
  return { type: 'crash', at, for: end - at, node, messages: sentSince.indexOf(unsent) }
}
