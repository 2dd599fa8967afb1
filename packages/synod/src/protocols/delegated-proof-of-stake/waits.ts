import { abstentionWait, clockWait, finalityWait } from '../../chain/index.ts'
import type { NodeId, Wait } from '../../core/index.ts'
import { entryOf, type Node } from './node.ts'
import { readinessForNextBlock } from './nominees.ts'
import { newcomersOf } from './readiness.ts'

/** In a round, each producer has one turn. A healthy chain makes a block irreversible within two rounds. */
const roundsWithoutFinalityMax = 5

/** What the node is waiting for. Of the causes of a stall, only the first is returned, because the others follow. */
export function waitsOf(node: Node, abstains: boolean): Wait[] {
  const { env, chain } = node
  const { schedule } = entryOf(node, chain.head)
  if (schedule.length === 0) {
    const message = 'cannot begin, because the chain has no producers: name at least one in `genesis.schedule`'
    return [{ key: 'schedule', reportAfter: 0, message }]
  }

  const absent = absentProducers(node, schedule)
  const needs =
    `Over two thirds of the ${schedule.length} producers must be running and connected, with correct clocks` +
    (absent.length === 0 ? '' : `. There is no recent block by ${absent.join(', ')}`)
  const cause = clockWait(node) ?? finalityWait(node, roundsWithoutFinalityMax * schedule.length, needs)
  const waits = abstains && schedule.includes(env.self) ? [cause, abstentionWait('a producer')] : [cause]
  return [...waits, ...nomineeWaits(node, absent, abstains)]
}

/** The wait for the winners of a vote to show that they run, if there are any. Finality continues meanwhile. */
function nomineeWaits(node: Node, absent: readonly NodeId[], abstains: boolean): Wait[] {
  const head = entryOf(node, node.chain.head)
  const { nominated, schedule, block } = head
  if (nominated === undefined) return []

  const signers = new Set(readinessForNextBlock(node, head, block.slot).map(({ producer }) => producer))
  // A newcomer sends its proofs, but does not keep them.
  if (!abstains) signers.add(node.env.self)
  const silent = nominated.filter((id) => (newcomersOf(head).includes(id) ? !signers.has(id) : absent.includes(id)))

  const message =
    `waits to elect ${nominated.join(', ')}, and keeps the current producers` +
    (silent.length === 0 ? '' : `. There is no sign that ${silent.join(', ')} can produce`) +
    '. A new producer needs `join.signs`, and a public key that every node knows. Start it, or vote again'
  const reportAfter = roundsWithoutFinalityMax * schedule.length * node.options.blockInterval
  return [{ key: `nominees ${nominated.toSorted().join(' ')}`, reportAfter, message }]
}

/** The producers that have no block in the last two rounds. */
function absentProducers({ env, options, chain }: Node, schedule: readonly NodeId[]): NodeId[] {
  const currentSlot = (env.date() - options.genesis.time * 1000) / options.blockInterval
  const oldestSlot = currentSlot - 2 * schedule.length

  const active = new Set<NodeId>()
  for (const { block } of chain.tree.ancestry(chain.head)) {
    if (block.slot < oldestSlot) break
    active.add(block.producer)
  }
  return schedule.filter((producer) => !active.has(producer))
}
