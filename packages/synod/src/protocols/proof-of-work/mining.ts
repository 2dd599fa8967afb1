import { targetOf } from '../../chain/index.ts'
import { present } from '../../core/index.ts'
import { blockOf, headerOf, type Block } from './block.ts'
import { medianTime, nextBits } from './difficulty.ts'
import type { Miner } from './miner.ts'

/**
 * Starts mining on the current head with the pending payments, replacing any search in progress. Restarting loses
 * nothing, because mining is memoryless.
 */
export function mine({ state, env, options, chain }: Miner): void {
  const head = present(chain.tree.get(chain.head), 'the head is in the tree')
  const time = Math.max(Math.floor(env.date() / 1000), medianTime(head, chain.tree) + 1)
  const bits = nextBits(head, chain.tree, options)
  const payments = state.pool.payments.slice(0, options.paymentsMax)
  state.candidate = { parent: chain.head, producer: env.self, payments, time, bits }
  env.mine('mined', headerOf(state.candidate), present(targetOf(bits), 'the next block has a target'))
}

/** Builds the block after the search has found a nonce. */
export function minedBlock({ state, env }: Miner): Block {
  const candidate = present(state.candidate, 'a search has a candidate')
  const target = present(targetOf(candidate.bits), 'the next block has a target')
  return blockOf(candidate, env.minedNonce(headerOf(candidate), target))
}
