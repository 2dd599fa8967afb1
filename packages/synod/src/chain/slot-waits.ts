// Explains why a chain with time slots, such as proof of stake, makes no progress. The host asks for these waits
// periodically, and logs those that last.

import type { Dated, Milliseconds, Wait } from '../core/index.ts'
import type { ChainNode } from './chain-node.ts'
import { isMadeByProducer, type SignedBlock } from './signed-block.ts'

interface SlotNode<Block extends SignedBlock, Derived> extends ChainNode<Block, Derived> {
  readonly env: ChainNode<Block, Derived>['env'] & Dated
  readonly options: { readonly genesis: { readonly time: number }; readonly blockInterval: Milliseconds }
}

/** How far the slot's start is ahead of this node's clock. */
function timeUntil<Block extends SignedBlock, Derived>(
  { env, options }: SlotNode<Block, Derived>,
  slot: number,
): Milliseconds {
  return options.genesis.time * 1000 + slot * options.blockInterval - env.date()
}

/** Describes a duration in the largest unit of which it has at least two, such as "3 hours". */
export function durationText(duration: Milliseconds): string {
  const seconds = duration / 1000
  const units = { years: 365 * 86_400, days: 86_400, hours: 3600, minutes: 60 }
  for (const [unit, length] of Object.entries(units)) {
    if (seconds >= 2 * length) return `${Math.round(seconds / length)} ${unit}`
  }
  return `${Number(seconds.toFixed(1))} seconds`
}

/** The wait of a node whose clock has not reached the genesis, or the slot of its own head. */
export function clockWait<Block extends SignedBlock, Derived>(node: SlotNode<Block, Derived>): Wait | undefined {
  const { chain, options } = node
  const headSlot = chain.tree.get(chain.head)?.block.slot ?? 0
  // A block may arrive slightly before its slot.
  const remaining = timeUntil(node, headSlot)
  if (remaining <= options.blockInterval) return undefined

  const message =
    headSlot === 0
      ? `waits for the chain to begin, in ${durationText(remaining)}. If that is not intended, check the clock, and ` +
        `that \`genesis.time\` (${options.genesis.time}) is in seconds since 1970`
      : `waits for the time of its newest block, which is ${durationText(remaining)} ahead: check this machine's clock`
  return { key: 'clock', reportAfter: 0, message }
}

/** The wait of a node that decides no blocks. `needs` is a sentence about what finality requires. */
export function finalityWait<Block extends SignedBlock, Derived>(
  node: SlotNode<Block, Derived>,
  slotsAllowed: number,
  needs: string,
): Wait {
  const height = node.state.decided.length
  const reportAfter = slotsAllowed * node.options.blockInterval

  const fact = `waits for finality: no block above height ${height} has become final in ${durationText(reportAfter)}`
  const message = `${fact}. ${describeDroppedBlock(node) ?? needs}`
  // The key changes with each decision, so only a stall lasts long enough to be reported.
  return { key: `finality ${height}`, reportAfter, message }
}

/** Says why the node has dropped a block, unless that reason has passed. */
function describeDroppedBlock<Block extends SignedBlock, Derived>(node: SlotNode<Block, Derived>): string | undefined {
  const { chain, env, options } = node
  const block = chain.lastDropped
  if (block === undefined || chain.tree.get(block.id) !== undefined) return undefined

  const { producer, slot } = block
  const dropped = `It has dropped a block by ${JSON.stringify(producer)}`
  if (!isMadeByProducer(chain.ledger.chain, block, env))
    return `${dropped} whose signature does not verify: check that node's public key, and that both have the same \`genesis\``

  const early = timeUntil(node, slot)
  if (early > options.blockInterval)
    return `${dropped} that is ${durationText(early)} ahead: check both clocks, and that both have the same \`blockInterval\``

  const isInvalid = chain.tree.has(block.id)
  return isInvalid ? `${dropped} as invalid: check that both have the same options and public keys` : undefined
}

/** The wait of a node that is entitled to sign, but has joined as an observer. `role` is a phrase like "a validator". */
export function abstentionWait(role: string): Wait {
  const message = `is ${role}, but signs nothing, so the others wait for it: restart it with \`join.signs\` set to true`
  return { key: 'abstention', reportAfter: 0, message }
}

/**
 * Checks a stored chain against `blockInterval`. With a longer interval than before, its slots move into the future,
 * and the chain would stop until they come again.
 */
export function slotTimeProblem<Block extends SignedBlock, Derived>(
  node: SlotNode<Block, Derived>,
): string | undefined {
  const { state, chain, options } = node
  const lastDecided = chain.tree.get(state.decided.at(-1) ?? '')
  if (lastDecided === undefined) return undefined

  const early = timeUntil(node, lastDecided.block.slot)
  if (early <= options.blockInterval) return undefined
  return (
    `with \`blockInterval\` ${options.blockInterval}, the last final block lies ${durationText(early)} in the ` +
    "future, unless this machine's clock is wrong"
  )
}
