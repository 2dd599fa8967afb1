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

// The attacks of `synod chain attack` on proof of stake and delegated proof of stake. Each function runs its attack
// first without and then with the defense, prints both outcomes, and returns the command's exit code.
//
// In these protocols, time is divided into slots, each of which has one block, and a number of slots make an epoch.

export interface BalancingOptions {
  /** The attack is given up after this many slots. */
  readonly slots: number
}

export interface TwoBlocksOptions {
  /** How many slots to simulate. */
  readonly slots: number
}

export interface LeakOptions {
  /** The higher it is, the more slowly an absent validator loses its stake. */
  readonly quotient: number
}

export interface SplitOptions {
  /** The number of random runs for each combination of defenses. */
  readonly runs: number
  readonly seed: number
}

const defenseWidth = 24

/** Prints one row of a table that compares outcomes with and without a defense. */
function printRow(defense: string, outcome: string): void {
  printLine(`${defense.padEnd(defenseWidth)}${outcome}`)
}

/** Voting on both sides of a fork costs nothing, unless it is punished by "slashing", the loss of one's stake. */
export function nothingAtStake(): number {
  printLine('Two of four validators vote on both sides of a partition. Both sides finalize blocks.')

  for (const slashing of [false, true]) {
    const { splitsFinality, kept: stakeKept } = voteOnBothSides({ slashing })
    const outcome = splitsFinality ? 'the final blocks conflict' : 'the final blocks agree'
    printRow(
      slashing ? 'with slashing' : 'without slashing',
      `${outcome}; the attackers keep ${100 * stakeKept} % of their stake`,
    )
  }
  return exitCodes.ok
}

export function twoBlocks({ slots }: TwoBlocksOptions): number {
  printLine('One of four producers makes two blocks in each of its slots, and spends the same money in both.')

  const protocols = [
    { protocol: 'proof of stake', spend: spendAsValidator },
    { protocol: 'delegated proof of stake', spend: spendAsProducer },
  ]
  for (const { protocol, spend } of protocols) {
    printLine(`\n${protocol}, ${counted(slots, 'slot')}`)
    for (const punishment of [false, true]) {
      const { paid, takenBack } = spend({ slots, punishment })
      printRow(punishment ? 'with punishment' : 'without punishment', `payments reversed: ${takenBack} of ${paid}`)
    }
  }
  return exitCodes.ok
}

/** The defense against a forged history is a checkpoint: a recent block that the new node is told to trust. */
export function longRange(): number {
  printLine('Former validators have sold their keys. A new node receives the forged history first.')

  for (const checkpoint of [false, true]) {
    const isDeceived = rewritePast({ checkpoint })
    printRow(
      checkpoint ? 'with a checkpoint' : 'without a checkpoint',
      isDeceived ? 'the node finalizes forged blocks' : 'the node follows the real chain',
    )
  }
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

/** Absent validators slowly lose their stake. In a long partition, each half thus comes to hold enough to finalize. */
export function leak({ quotient }: LeakOptions): number {
  printLine('The network is split in half, and each half reduces the stake of the validators that it cannot reach.')

  // `epochs` is undefined if the simulation has reached its limit of 400 epochs without a conflict.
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
 * Delegated proof of stake has two defenses: a block becomes irreversible in two stages, and a producer confirms each
 * height only once. The simulation has both, unless it is given a flaw that removes one: `oneStage` removes the first,
 * and `confirmsAgain` the second. Each row is named for the defenses that remain.
 */
const defenses: readonly { readonly name: string; readonly flaws: SplitFlaws }[] = [
  { name: 'neither', flaws: { oneStage: true, confirmsAgain: true } },
  { name: 'heights confirmed once', flaws: { oneStage: true } },
  { name: 'two stages', flaws: { confirmsAgain: true } },
  { name: 'both', flaws: {} },
]

export async function split({ runs, seed }: SplitOptions): Promise<number> {
  printLine('Four honest producers take turns, and half of their blocks come late.')
  printRow('Defense', `Runs with two irreversible branches, of ${grouped(runs)}`)

  for (const { name, flaws } of defenses) {
    const generator = seeded(seed)
    let splits = 0
    let done = 0
    const progress = new ProgressLine(() => `${grouped(done)} of ${grouped(runs)} runs`)

    for (; done < runs; done++) {
      if (producersSplit(flaws, generator)) splits++
      // Let the progress line update.
      if (done % 50 === 0) await nextTick()
    }

    progress.end()
    printRow(name, grouped(splits))
  }
  return exitCodes.ok
}
