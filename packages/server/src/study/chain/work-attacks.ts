import { seeded } from 'synod/internal/core'
import {
  chainGrowth,
  confirmationsBelow,
  doubleSpendProbability,
  selfishRevenue,
  selfishThreshold,
  tolerableShare,
} from 'synod/internal/chain'
import type { DoubleSpend } from 'synod/internal/chain'
import type { DifficultyRules } from 'synod/internal/protocols/proof-of-work'
import { counted, grouped } from 'synod/internal/simulator'
import { delayedGrowth, doubleSpendSucceeds, selfishRound, timewarp } from 'synod/internal/lab/proof-of-work'
import { printLine } from '../../terminal/output.ts'
import { exitCodes } from '../../base/exit.ts'
import { measure, percent, ratio, withMargin } from './measure.ts'

// The attacks of `synod chain attack` on proof of work. Most of them print two values side by side: the exact one from
// theory, and one that is measured in random trials. Each exported function returns the command's exit code.

/** The options of any attack that is measured by random trials. */
interface Sampled {
  readonly seed: number
}

export interface DoubleSpendOptions extends Sampled {
  /** The attacker's fraction of the hash power. */
  readonly share: number
  /** How many blocks the merchant waits for. */
  readonly confirmations: number
  /** The number of trials. */
  readonly races: number
}

export interface SelfishOptions extends Sampled {
  /** The attacker's fraction of the hash power. */
  readonly share: number
  /** The fraction of honest miners that build on the attacker's block in a tie. */
  readonly followed: number
  /** The number of trials. */
  readonly rounds: number
}

export interface TimewarpOptions {
  /** For how many difficulty periods the attack goes on. */
  readonly periods: number
}

export interface GrowthOptions extends Sampled {
  /** How many blocks are found in the time that one block takes to reach all miners. */
  readonly blocksPerDelay: number
  readonly miners: number
  /** How many blocks to simulate. */
  readonly blocks: number
}

/** The width of the column that names a table's rows. */
const labelWidth = 22

/**
 * Measures how often an attacker can reverse a payment, by mining a secret branch that overtakes the blocks that
 * confirm it. The attacker either starts from nothing, or has mined one block in advance.
 */
export async function doubleSpend({ share, confirmations, races, seed }: DoubleSpendOptions): Promise<number> {
  const rows: [string, DoubleSpend][] = [
    ['no head start', 'get-ahead'],
    ['one pre-mined block', 'one-block-in-advance'],
  ]
  const generator = seeded(seed)

  printLine(`${' '.repeat(labelWidth)}exact     measured, ${grouped(races)} races`)
  for (const [name, attack] of rows) {
    const exact = doubleSpendProbability(share, confirmations, attack)
    const attempt = { share, confirmations, attack }
    const measured = await measure(races, 'races', () => (doubleSpendSucceeds(attempt, generator) ? 1 : 0))
    printLine(`${name.padEnd(labelWidth)}${percent(exact)}   ${withMargin(measured)}`)
  }

  // Advise how many confirmations keep the risk small. If no number is enough, the advice says "Infinity".
  const riskMax = 0.001
  const withoutHeadStart = confirmationsBelow(riskMax, share, 'get-ahead') ?? Infinity
  const withHeadStart = confirmationsBelow(riskMax, share, 'one-block-in-advance') ?? Infinity
  printLine(
    `For a risk below 0.1 %, wait for ${counted(withoutHeadStart, 'confirmation')}, or ${withHeadStart} against a pre-mined block.`,
  )
  return exitCodes.ok
}

/**
 * In the timewarp attack, miners lie in their timestamps, so that a difficulty period seems to have taken long. The
 * network then raises the target, which makes mining easier. This prints by how much, for two ways of timing a period.
 */
export function timewarpAttack({ periods }: TimewarpOptions): number {
  const rows: [string, DifficultyRules['timedFrom']][] = [
    ['from its first block, as in Bitcoin', 'first'],
    ['from the last block before it', 'last-of-previous'],
  ]

  const ruleWidth = 39
  printLine(`${'Each period is timed'.padEnd(ruleWidth)}Target after ${counted(periods, 'period')}`)
  for (const [name, timedFrom] of rows) {
    const factor = Math.round(timewarp({ periods, timedFrom }))
    printLine(`${name.padEnd(ruleWidth)}${grouped(factor)} times as high`)
  }
  return exitCodes.ok
}

/** Measures the share of the chain's blocks that a selfish miner earns, who withholds blocks to waste others' work. */
export async function selfish({ share, followed, rounds, seed }: SelfishOptions): Promise<number> {
  const generator = seeded(seed)
  const attackerBlocks: number[] = []
  const allBlocks: number[] = []
  // The result is the attacker's blocks divided by all blocks, which is not the mean of the rounds. So we ignore what
  // `measure` returns, and use it only to run the rounds and show the progress.
  await measure(rounds, 'rounds', () => {
    const revenue = selfishRound({ share, followed }, generator)
    attackerBlocks.push(revenue.own)
    allBlocks.push(revenue.all)
    return revenue.own
  })

  const exact = selfishRevenue(share, followed)
  const measured = ratio(attackerBlocks, allBlocks)
  const total = allBlocks.reduce((sum, blocks) => sum + blocks, 0)

  printLine(`${' '.repeat(labelWidth)}exact     measured, ${grouped(total)} blocks`)
  printLine(`${'share of the chain'.padEnd(labelWidth)}${percent(exact)}   ${withMargin(measured)}`)
  printLine(
    `An honest miner gets ${percent(share).trim()}. Selfish mining pays above ${percent(selfishThreshold(followed)).trim()} of the hash power.`,
  )
  return exitCodes.ok
}

/** Measures the share of honest blocks that end up in the chain, when blocks take time to propagate. */
export async function growth({ blocksPerDelay, miners, blocks, seed }: GrowthOptions): Promise<number> {
  // This yields the chain's height after each block that is found. The height grows by 1, or by 0 if the block is
  // wasted, so the mean growth is the share that we want.
  const heights = delayedGrowth({ blocksPerDelay, miners }, seeded(seed))
  let previousHeight = 0
  const measured = await measure(blocks, 'blocks', () => {
    const height = heights.next().value
    const grown = height - previousHeight
    previousHeight = height
    return grown
  })

  const exact = chainGrowth(blocksPerDelay)
  printLine(`${' '.repeat(labelWidth)}exact     measured, ${grouped(blocks)} blocks`)
  printLine(`${'blocks in the chain'.padEnd(labelWidth)}${percent(exact)}   ${withMargin(measured)}`)
  printLine(
    'The exact value assumes very many miners. Fewer miners waste less, because each sees its own blocks at once.',
  )
  printLine(
    `An attacker with more than ${percent(tolerableShare(blocksPerDelay)).trim()} of the hash power overtakes the honest miners.`,
  )
  return exitCodes.ok
}
