import type { RandomState } from 'synod/internal/core'
import type { CommandName } from './ledger-commands.ts'
import { drawWeights, type Weights } from './weights.ts'

export const usualCommands: Weights<CommandName> = { append: 3, plan: 1, extra: 1, look: 1, fail: 1 }
const overflowingCommands: Weights<CommandName> = { rewrite: 2, overflow: 1 }
const dominantWeight = 4

/** Every mix has some appends, so that the other commands meet a state that changes. */
export function drawCommands(stream: RandomState, { hasOverflows }: { hasOverflows: boolean }): Weights<CommandName> {
  const usual = { ...usualCommands, ...(hasOverflows && overflowingCommands) }
  return { append: 2, ...drawWeights(stream, usual, dominantWeight) }
}
