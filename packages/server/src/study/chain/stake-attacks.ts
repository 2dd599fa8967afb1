import { setImmediate as nextTick } from 'node:timers/promises'
import { seeded } from 'synod/internal/core'
import { counted, grouped } from 'synod/internal/simulator'
import { spendAsProducer, spendAsValidator } from 'synod/internal/lab'
import { producersSplit } from 'synod/internal/lab/delegated-proof-of-stake'
import { balance, leakApart, rewritePast, voteOnBothSides } from 'synod/internal/lab/proof-of-stake'
import type { SplitFlaws } from 'synod/internal/lab/delegated-proof-of-stake'
import { printLine } from '../../terminal/output.ts'
import { exitCodes } from '../../base/exit.ts'
import { ProgressLine } from '../../terminal/progress-line.ts'

// The attacks of `synod chain attack` on proof of stake and delegated proof of stake. Each function prints the outcome
// without and with the defense, and returns the exit code. attack-program.ts explains their options.

export interface BalancingOptions {
  readonly slots: number
}

export interface TwoBlocksOptions {
  readonly slots: number
}

export interface LeakOptions {
  readonly quotient: number
}

export interface SplitOptions {
  readonly runs: number
  readonly seed: number
}

const defenseWidth = 24

/** Prints one row of a table that compares outcomes with and without a defense. */
function printRow(defense: string, outcome: string): void {
  printLine(`${defense.padEnd(defenseWidth)}${outcome}`)
}

export function nothingAtStake(): number {
  printLine('Two of four validators vote on both sides of a partition. Both sides finalize blocks.')

  for (const slashing of [false, true]) {
    const { splitsFinality, kept } = voteOnBothSides({ slashing })
    const outcome = splitsFinality ? 'the final blocks conflict' : 'the final blocks agree'
    printRow(
      slashing ? 'with slashing' : 'without slashing',
      `${outcome}; the attackers keep ${100 * kept} % of their stake`,
    )
  }
  return exitCodes.ok
}

export function twoBlocks({ slots }: TwoBlocksOptions): number {
  printLine('One of four producers makes two blocks in each of its slots, and spends the same money in both.')

  for (const [protocol, spend] of [
    ['proof of stake', spendAsValidator],
    ['delegated proof of stake', spendAsProducer],
  ] as const) {
    printLine(`\n${protocol}, ${counted(slots, 'slot')}`)
    for (const punishment of [false, true]) {
      const { paid, takenBack } = spend({ slots, punishment })
      printRow(punishment ? 'with punishment' : 'without punishment', `payments reversed: ${takenBack} of ${paid}`)
    }
  }
  return exitCodes.ok
}

export function longRange(): number {
  printLine('Former validators have sold their keys. A new node receives the forged history first.')

  for (const checkpoint of [false, true])
    printRow(
      checkpoint ? 'with a checkpoint' : 'without a checkpoint',
      rewritePast({ checkpoint }) ? 'the node finalizes forged blocks' : 'the node follows the real chain',
    )
  return exitCodes.ok
}

export function balancing({ slots }: BalancingOptions): number {
  printLine(
    'The attacker holds an eighth of the votes, and times their release to keep honest validators split in half.',
  )

  // The defense is the proposer boost: extra weight for a block that arrives on time.
  for (const boost of [0, 0.4]) {
    const slotsToAgree = balance({ boost, slotsMax: slots })
    const name = boost === 0 ? 'without a boost' : `with a boost of ${100 * boost} %`
    const outcome =
      slotsToAgree === undefined
        ? `still split after ${slots} slots`
        : `agreement after ${counted(slotsToAgree, 'slot')}`
    printRow(name, outcome)
  }
  return exitCodes.ok
}

export function leak({ quotient }: LeakOptions): number {
  printLine('The network is split in half, and each half reduces the stake of the validators that it cannot reach.')

  const { epochs, punished } = leakApart(quotient)
  printLine(
    epochs === undefined
      ? 'After 400 epochs, neither half has finalized a block. Try a smaller --quotient.'
      : `After ${epochs} epochs, the halves have finalized conflicting blocks. Validators proven guilty: ${punished.length}.`,
  )
  printLine('There is no defense: both halves follow the rules.')
  return exitCodes.ok
}

/**
 * Each combination of DPoS's two defenses: making a block irreversible in two stages, and confirming each height only
 * once. The flaws `oneStage` and `confirmsAgain` switch them off.
 */
const defenses: readonly (readonly [string, SplitFlaws])[] = [
  ['neither', { oneStage: true, confirmsAgain: true }],
  ['heights confirmed once', { oneStage: true }],
  ['two stages', { confirmsAgain: true }],
  ['both', {}],
]

export async function split({ runs, seed }: SplitOptions): Promise<number> {
  printLine('Four honest producers take turns, and half of their blocks come late.')
  printRow('Defense', `Runs with two irreversible branches, of ${grouped(runs)}`)

  for (const [name, flaws] of defenses) {
    const stream = seeded(seed)
    let splits = 0
    let done = 0
    const progress = new ProgressLine(() => `${grouped(done)} of ${grouped(runs)} runs`)

    for (; done < runs; done++) {
      if (producersSplit(flaws, stream)) splits++
      // Let the progress line update.
      if (done % 50 === 0) await nextTick()
    }

    progress.end()
    printRow(name, grouped(splits))
  }
  return exitCodes.ok
}
