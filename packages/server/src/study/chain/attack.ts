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

// The attacks of `synod chain attack` on proof of work. Most print the exact value from theory beside a measured one,
// and each returns the exit code. attack-program.ts explains their options, and stake-attacks.ts has the other attacks.

/** An attack that is measured by random trials. */
interface Sampled {
  readonly seed: number
}

export interface DoubleSpendOptions extends Sampled {
  readonly share: number
  readonly confirmations: number
  readonly races: number
}

export interface SelfishOptions extends Sampled {
  readonly share: number
  /** The fraction of honest miners that build on the attacker's block in a tie. */
  readonly followed: number
  readonly rounds: number
}

export interface TimewarpOptions {
  readonly periods: number
}

export interface GrowthOptions extends Sampled {
  readonly blocksPerDelay: number
  readonly miners: number
  readonly blocks: number
}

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

/** Lists the attacks, or runs a user's module. Built-in attacks are subcommands, so any other name is an error. */
export async function attackNamed(name?: string): Promise<number> {
  if (name !== undefined && isFile(name)) return runOwnAttack(name)
  if (name !== undefined)
    throw new UsageError(
      `unknown attack ${name}: use one of ${Object.keys(attacks).join(', ')}, or a file with your own`,
    )

  printLine(table(Object.entries(attacks).map(([attack, [protocol, what]]) => [attack, protocol, what])))
  printLine('\nRun `synod chain attack NAME --help` for the options of an attack.')
  return exitCodes.ok
}

/** The `attack` export of a user's module. */
interface OwnAttack {
  readonly name: string
  /** Makes one attempt. Returns whether it succeeded, or the attacker's gain. */
  readonly attempt: (stream: RandomState) => boolean | number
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
  const stream = seeded(1)
  const measured = await measure(attempts, 'attempts', () => Number(attack.attempt(stream)))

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
  const hasValidAttempts = attempts === undefined || (Number.isSafeInteger(attempts) && Number(attempts) >= 2 * groups)
  return (
    typeof name === 'string' &&
    typeof attempt === 'function' &&
    (exact === undefined || typeof exact === 'number') &&
    hasValidAttempts
  )
}

/** Samples are split into this many groups, and the margin is computed from the group means. */
const groups = 100
/** The number of samples between yields to the event loop, which lets the progress line update. */
const samplesPerTick = 500

/** Averages `count` results of `draw`, with a margin of error. Meanwhile it shows the progress, counted in `unit`. */
async function measure(count: number, unit: string, draw: () => number): Promise<Mean> {
  const means: number[] = []
  let done = 0
  const progress = new ProgressLine(() => `${grouped(done)} of ${grouped(count)} ${unit}`)

  try {
    const perGroup = Math.ceil(count / groups)
    for (let group = 0; group < groups; group++) {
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

/** How often an attacker's secret branch overtakes a payment's confirmations. */
export async function doubleSpend({ share, confirmations, races, seed }: DoubleSpendOptions): Promise<number> {
  const rows: [string, DoubleSpend][] = [
    ['no head start', 'get-ahead'],
    ['one pre-mined block', 'one-block-in-advance'],
  ]
  const stream = seeded(seed)

  printLine(`${' '.repeat(labelWidth)}exact     measured, ${grouped(races)} races`)
  for (const [name, attack] of rows) {
    const exact = doubleSpendProbability(share, confirmations, attack)
    const attempt = { share, confirmations, attack }
    const measured = await measure(races, 'races', () => (doubleSpendSucceeds(attempt, stream) ? 1 : 0))
    printLine(`${name.padEnd(labelWidth)}${percent(exact)}   ${withMargin(measured)}`)
  }

  const riskMax = 0.001
  const withoutHeadStart = confirmationsBelow(riskMax, share, 'get-ahead') ?? Infinity
  const withHeadStart = confirmationsBelow(riskMax, share, 'one-block-in-advance') ?? Infinity
  printLine(
    `For a risk below 0.1 %, wait for ${counted(withoutHeadStart, 'confirmation')}, or ${withHeadStart} against a pre-mined block.`,
  )
  return exitCodes.ok
}

/** How far false timestamps raise the target, under two ways of timing a difficulty period. */
export function timewarpAttack({ periods }: TimewarpOptions): number {
  const rows: [string, DifficultyRules['timedFrom']][] = [
    ['from its first block, as in Bitcoin', 'first'],
    ['from the last block before it', 'last-of-previous'],
  ]

  printLine(`${'Each period is timed'.padEnd(39)}Target after ${counted(periods, 'period')}`)
  for (const [name, timedFrom] of rows) {
    const factor = Math.round(timewarp({ periods, timedFrom }))
    printLine(`${name.padEnd(39)}${grouped(factor)} times as high`)
  }
  return exitCodes.ok
}

/** The share of the chain that a miner earns by withholding its blocks. */
export async function selfish({ share, followed, rounds, seed }: SelfishOptions): Promise<number> {
  const stream = seeded(seed)
  const attackerBlocks: number[] = []
  const allBlocks: number[] = []
  // The result is a ratio of two sums, so `measure` only runs the rounds and shows the progress.
  await measure(rounds, 'rounds', () => {
    const revenue = selfishRound({ share, followed }, stream)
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

/** The share of honest blocks that end up in the chain, when blocks take time to propagate. */
export async function growth({ blocksPerDelay, miners, blocks, seed }: GrowthOptions): Promise<number> {
  // Yields the chain's height after each block that is found. A wasted block leaves the height as it was.
  const heights = delayedGrowth({ blocksPerDelay, miners }, seeded(seed))
  let before = 0
  const measured = await measure(blocks, 'blocks', () => {
    const height = heights.next().value
    const grown = height - before
    before = height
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
 * The sum of `parts` divided by the sum of `wholes`, which have one element for each independent round. Its margin of
 * error is estimated by the delta method, from how far each round deviates from that quotient.
 */
function ratio(parts: readonly number[], wholes: readonly number[]): Mean {
  const { average: whole } = mean(wholes)
  const average = mean(parts).average / whole
  const deviations = parts.map((part, i) => (part - average * (wholes[i] ?? 0)) / whole)
  return { average, margin: mean(deviations).margin }
}

function withMargin({ average, margin }: Mean): string {
  return `${percent(average)} ± ${percent(margin).trim()}`
}

function percent(part: number): string {
  return `${(100 * part).toFixed(2).padStart(5)} %`
}
