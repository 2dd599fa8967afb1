import { abstentionWait, clockWait, durationText, finalityWait } from '../../chain/index.ts'
import type { Wait } from '../../core/index.ts'
import { totalOf } from './branch.ts'
import { hasFinalizedBlock, type Validator } from './validator.ts'

/** A healthy chain finalizes its first block within three epochs, and more blocks in each epoch after that. */
const epochsWithoutFinalityMax = 5

/** What the node is waiting for. Only the first cause is returned, because the later ones follow from it. */
export function waitsOf(node: Validator, abstains: boolean): Wait[] {
  const { env, options } = node
  const isValidator = (options.genesis.stakes[env.self] ?? 0) > 0

  const needs = 'Validators with two thirds of the stake must be running and connected, with correct clocks'
  const slotsAllowed = epochsWithoutFinalityMax * options.slotsPerEpoch
  const cause = stakeWait(node) ?? checkpointWait(node) ?? clockWait(node) ?? finalityWait(node, slotsAllowed, needs)
  return abstains && isValidator ? [cause, abstentionWait('a validator')] : [cause]
}

function stakeWait({ options }: Validator): Wait | undefined {
  if (totalOf(options.genesis.stakes) > 0) return undefined
  const message =
    'cannot begin, because the chain has no validators: give at least one node a stake in `genesis.stakes`'
  return { key: 'stake', reportAfter: 0, message }
}

/** The node needs a checkpoint from its operator, or the block that such a checkpoint names. */
function checkpointWait(node: Validator): Wait | undefined {
  const { state, options } = node
  if (state.awaitsCheckpoint) return { key: 'checkpoint', reportAfter: 0, message: whyCheckpointIsNeeded(node) }
  if (hasFinalizedBlock(node)) return undefined

  const { root } = state.finalized
  const message =
    `waits for the block ${root} of its trusted checkpoint. If it is not downloading the chain, check its ` +
    'connections, or correct the checkpoint with another call of `trust`'
  return { key: `checkpoint ${root}`, reportAfter: options.slotsPerEpoch * options.blockInterval, message }
}

function whyCheckpointIsNeeded({ state, env, options }: Validator): string {
  const limit = `more than \`absenceMax\` (${options.absenceMax}) epochs`
  const advice = 'pass `state.finalized` of an up-to-date node to `trust`'

  const hasBlocks = state.tree.arrivals > 1
  if (hasBlocks)
    return `waits for a trusted checkpoint, because its newest block is ${limit} old. If its clock is right, ${advice}`

  const age = durationText(env.date() - options.genesis.time * 1000)
  return (
    `waits for a trusted checkpoint, because \`genesis.time\` (${options.genesis.time}) is ${age} ago, which is ` +
    `${limit}. To begin a new chain, give all nodes the current time in seconds as \`genesis.time\`. To join a ` +
    `running chain, ${advice}`
  )
}
