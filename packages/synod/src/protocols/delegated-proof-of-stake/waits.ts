import { abstentionWait, clockWait, finalityWait } from '../../chain/index.ts'
import type { NodeId, Wait } from '../../core/index.ts'
import { entryOf, type Node } from './node.ts'

/** In a round, each producer has one turn. A healthy chain makes a block irreversible within two rounds. */
const roundsWithoutFinalityMax = 5

/** What the node is waiting for. Only the first cause is returned, because the later ones follow from it. */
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
  return abstains && schedule.includes(env.self) ? [cause, abstentionWait('a producer')] : [cause]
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
