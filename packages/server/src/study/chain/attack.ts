import { setImmediate as nextTick } from 'node:timers/promises'
import { seeded } from 'synod/internal/core'
import type { RandomState } from 'synod/internal/core'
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
import { mean } from 'synod/internal/lab'
import { delayedGrowth, doubleSpendSucceeds, selfishRound, timewarp } from 'synod/internal/lab/proof-of-work'
import type { Mean } from 'synod/internal/lab'
import { printLine, table } from '../../terminal/output.ts'
import { exitCodes, UsageError } from '../../base/exit.ts'
import { ProgressLine } from '../../terminal/progress-line.ts'
import { isFile, moduleOf } from '../simulate/protocol-file.ts'

// The attacks of `synod chain attack` on proof of work. Most of them print two values side by side: the exact one from
// theory, and one that is measured in random trials. Each exported function returns the command's exit code.

/** An attack that is measured by random trials. */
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

/** `measure` splits its trials into this many groups, and computes the margin of error from the groups' means. */
const groupCount = 100
/** After this many trials, `measure` yields to the event loop, so that the progress line can update. */
const samplesPerTick = 500

/** The width of the column that names a table's rows. */
const labelWidth = 22

/** Each attack's target protocol and effect. */
const attacks: Readonly<Record<string, readonly [protocol: string, effect: string]>> = {
  'double-spend': ['proof-of-work', 'Reverses a confirmed payment'],
  selfish: ['proof-of-work', 'Earns more blocks than its share of the hash power'],
  growth: ['proof-of-work', 'Network delay wastes honest work'],
  timewarp: ['proof-of-work', 'False timestamps lower the difficulty'],
  'nothing-at-stake': ['proof-of-stake', 'Validators vote on both sides of a fork'],
  'two-blocks': ['both stake protocols', 'A producer spends the same money in two blocks'],
  'long-range': ['proof-of-stake', 'Old keys sign a forged history'],
  balancing: ['proof-of-stake', 'A few votes keep honest validators split'],
  leak: ['proof-of-stake', 'Both halves of a partition finalize'],
  split: ['delegated-proof-of-stake', 'Late messages make two branches irreversible'],
}

/**
 * Handles `synod chain attack [NAME]` when NAME is not a built-in attack, since those are subcommands of their own.
 * Without a name, it lists the attacks. Otherwise the name must be a file with the user's own attack.
 */
export async function attackNamed(name?: string): Promise<number> {
  if (name === undefined) return listAttacks()
  if (isFile(name)) return runOwnAttack(name)

  throw new UsageError(`unknown attack ${name}: use one of ${Object.keys(attacks).join(', ')}, or a file with your own`)
}

function listAttacks(): number {
  printLine(table(Object.entries(attacks).map(([attack, [protocol, effect]]) => [attack, protocol, effect])))
  printLine('\nRun `synod chain attack NAME --help` for the options of an attack.')
  return exitCodes.ok
}

/** The `attack` export of a user's module. */
interface OwnAttack {
  readonly name: string
  /** Makes one attempt, with this random generator. Returns whether it succeeded, or the attacker's gain. */
  readonly attempt: (generator: RandomState) => boolean | number
  /** The theoretical mean, if it is known. */
  readonly exact?: number
  /** The number of attempts. Default: 100,000. */
  readonly attempts?: number
}

/** Measures the attack that a user's module exports. */
async function runOwnAttack(file: string): Promise<number> {
  const { attack } = await moduleOf(file)
  if (!isOwnAttack(attack))
    throw new UsageError(
      `${file} exports no attack: expected \`export const attack = { name, attempt: (stream) => … }\``,
    )

  const { name, exact, attempts = 100_000 } = attack
  const generator = seeded(1)
  const measured = await measure(attempts, 'attempts', () => Number(attack.attempt(generator)))

  // Print a table of one row. It has a column for the exact value only if the module gives one.
  const width = Math.max(20, name.length) + 2
  const exactHeading = exact === undefined ? '' : 'exact     '
  const exactCell = exact === undefined ? '' : `${percent(exact)}   `
  printLine(`${' '.repeat(width)}${exactHeading}measured, ${grouped(attempts)} attempts`)
  printLine(`${name.padEnd(width)}${exactCell}${withMargin(measured)}`)
  return exitCodes.ok
}

function isOwnAttack(value: unknown): value is OwnAttack {
  if (typeof value !== 'object' || value === null) return false
  const { name, attempt, exact, attempts } = value as Partial<Record<keyof OwnAttack, unknown>>

  // `measure` needs at least two attempts in each of its groups.
  const hasValidAttempts =
    attempts === undefined || (Number.isSafeInteger(attempts) && Number(attempts) >= 2 * groupCount)
  return (
    typeof name === 'string' &&
    typeof attempt === 'function' &&
    (exact === undefined || typeof exact === 'number') &&
    hasValidAttempts
  )
}

/**
 * Runs `draw` about `count` times, and returns the mean of its results. `unit` names the trials in the progress line.
 */
async function measure(count: number, unit: string, draw: () => number): Promise<Mean> {
  const means: number[] = []
  let done = 0
  const progress = new ProgressLine(() => `${grouped(done)} of ${grouped(count)} ${unit}`)

  try {
    const perGroup = Math.ceil(count / groupCount)
    for (let group = 0; group < groupCount; group++) {
      let sum = 0
      for (let i = 0; i < perGroup; i++) {
        sum += draw()
        done++
        if (done % samplesPerTick === 0) await nextTick()
      }
      means.push(sum / perGroup)
    }
  } finally {
    progress.end()
  }

  return mean(means)
}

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

/**
 * The sum of `parts` divided by the sum of `wholes`. Both have one element for each independent round.
 *
 * The margin of error of a ratio is estimated by the "delta method". For each round, take how far its part is from what
 * the overall ratio predicts for its whole, relative to the average whole. The margin of those deviations is the
 * result.
 */
function ratio(parts: readonly number[], wholes: readonly number[]): Mean {
  const averageWhole = mean(wholes).average
  const overallRatio = mean(parts).average / averageWhole
  const deviations = parts.map((part, i) => (part - overallRatio * (wholes[i] ?? 0)) / averageWhole)
  return { average: overallRatio, margin: mean(deviations).margin }
}

function withMargin({ average, margin }: Mean): string {
  return `${percent(average)} ± ${percent(margin).trim()}`
}

/** Padded to a fixed width for tables. Running text trims the padding. */
function percent(part: number): string {
  return `${(100 * part).toFixed(2).padStart(5)} %`
}
