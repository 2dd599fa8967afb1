import type { Command } from 'commander'
import { addCommand } from '../../terminal/add-command.ts'
import type { Done } from '../../terminal/add-command.ts'
import { countFlag, samplingFlags } from './attack-flags.ts'
import type { BalancingOptions, LeakOptions, SplitOptions, TwoBlocksOptions } from './stake-attacks.ts'

// Declares the subcommands of `synod chain attack` for the two stake protocols. Each imports its code only when it
// runs, and passes its exit code to `done`. In the flags, `fallback` is the default value.

/** Adds the attacks on proof of stake. */
export function addStakeAttacks(attack: Command, done: Done): void {
  addCommand(attack, 'nothing-at-stake', 'Vote on both sides of a fork.', [])
    .addHelpText('after', '\nExample:\n  synod chain attack nothing-at-stake')
    .action(async () => {
      const { nothingAtStake } = await import('./stake-attacks.ts')
      done(nothingAtStake())
    })

  addCommand(attack, 'two-blocks', 'Sign two blocks for one slot, and spend the same money in both.', [
    countFlag('slots', 'Number of slots, a quarter of which belong to the attacker', { fallback: 100, max: 1000 }),
  ])
    .addHelpText('after', '\nExample:\n  synod chain attack two-blocks --slots 40')
    .action(async (options: TwoBlocksOptions) => {
      const { twoBlocks } = await import('./stake-attacks.ts')
      done(twoBlocks(options))
    })

  addCommand(attack, 'long-range', "Forge a history with former validators' keys.", [])
    .addHelpText('after', '\nExample:\n  synod chain attack long-range')
    .action(async () => {
      const { longRange } = await import('./stake-attacks.ts')
      done(longRange())
    })

  addCommand(attack, 'balancing', 'Time a few votes to keep honest validators split.', [
    countFlag('slots', 'Maximum number of slots', { fallback: 64, max: 10_000 }),
  ])
    .addHelpText('after', '\nExample:\n  synod chain attack balancing --slots 100')
    .action(async (options: BalancingOptions) => {
      const { balancing } = await import('./stake-attacks.ts')
      done(balancing(options))
    })

  addCommand(attack, 'leak', 'Partition the network until both halves finalize blocks.', [
    countFlag('quotient', 'Inactivity penalty quotient: higher values leak stake more slowly. Ethereum uses 2^24', {
      fallback: 100,
      max: 10_000,
    }),
  ])
    .addHelpText('after', '\nExample:\n  synod chain attack leak --quotient 1000')
    .action(async (options: LeakOptions) => {
      const { leak } = await import('./stake-attacks.ts')
      done(leak(options))
    })
}

/** Adds the attack on delegated proof of stake. */
export function addSplit(attack: Command, done: Done): void {
  addCommand(
    attack,
    'split',
    "Delay honest producers' blocks until two branches are irreversible.",
    samplingFlags('runs', { fallback: 5000, min: 10 }),
  )
    .addHelpText(
      'after',
      `
synod explore delegated-proof-of-stake tries all orders of messages.

Example:
  synod chain attack split --runs 1000`,
    )
    .action(async (options: SplitOptions) => {
      const { split } = await import('./stake-attacks.ts')
      done(await split(options))
    })
}
