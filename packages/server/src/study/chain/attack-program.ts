import type { Command } from 'commander'
import { addCommand } from '../../terminal/add-command.ts'
import type { Done } from '../../terminal/add-command.ts'
import { integerIn, positiveNumber } from '../../config/options.ts'
import { between, samplingFlags, shareFlag } from './attack-flags.ts'
import { addSplit, addStakeAttacks } from './stake-attack-program.ts'
import type { DoubleSpendOptions, GrowthOptions, SelfishOptions, TimewarpOptions } from './work-attacks.ts'

// Declares `synod chain attack` and its subcommands. In the flags, `fallback` is the default value, and
// `environment: false` means that the flag cannot be set through an environment variable.
//
// Each subcommand imports its code only when it runs, so that the program starts quickly.

/** Adds the command, with a subcommand for each built-in attack. Each passes its exit code to `done`. */
export function addAttack(chain: Command, done: Done): void {
  const attack = addCommand(chain, 'attack', 'Simulate an attack on a blockchain.', [])
    .addHelpText(
      'after',
      `
Attacks on proof of work print the exact value and a measured one, with a 99.9 %
confidence interval. They use the same block tree and fork choice rule as real
nodes. The other attacks run against the nodes' rules, first without the defense
and then with it.

To run your own attack, export it from a module. \`exact\` is optional:

  import { doubleSpendSucceeds } from 'synod/testing'
  const patient = { share: 0.3, confirmations: 12, attack: 'get-ahead' }
  export const attack = {
    name: 'a patient merchant',
    exact: 0.025,
    attempt: (stream) => doubleSpendSucceeds(patient, stream),
  }

Examples:
  synod chain attack double-spend --share 0.3 --confirmations 6
  synod chain attack selfish --share 0.4 --followed 0.5
  synod chain attack growth --blocks-per-delay 0.5
  synod chain attack nothing-at-stake
  synod chain attack ./my-attack.ts`,
    )
    .argument('[attack]', 'Attack name, or a module with your own attack; omit it to list the attacks')
    .action(async (name: string | undefined) => {
      const { attackNamed } = await import('./attack.ts')
      done(await attackNamed(name))
    })

  addDoubleSpend(attack, done)
  addSelfish(attack, done)
  addGrowth(attack, done)
  addStakeAttacks(attack, done)
  addSplit(attack, done)
  addTimewarp(attack, done)
}

function addDoubleSpend(attack: Command, done: Done): void {
  addCommand(attack, 'double-spend', 'Reverse a payment that has been confirmed.', [
    shareFlag({ fallback: 0.3 }),
    {
      flag: '--confirmations',
      argument: 'blocks',
      fallback: 6,
      parse: integerIn(0, 1000),
      description: 'Number of blocks that the merchant waits for',
      environment: false,
    },
    ...samplingFlags('races', { fallback: 1_000_000 }),
  ])
    .addHelpText('after', '\nExample:\n  synod chain attack double-spend --share 0.1 --confirmations 2')
    .action(async (options: DoubleSpendOptions) => {
      const { doubleSpend } = await import('./work-attacks.ts')
      done(await doubleSpend(options))
    })
}

function addSelfish(attack: Command, done: Done): void {
  addCommand(attack, 'selfish', 'Withhold blocks to earn more than a fair share of the chain.', [
    shareFlag({ fallback: 0.35 }),
    {
      flag: '--followed',
      argument: 'part',
      fallback: 0,
      parse: between(0, 1),
      description: "Fraction of honest miners that build on the attacker's block in a tie",
      environment: false,
    },
    ...samplingFlags('rounds', { fallback: 200_000 }),
  ])
    .addHelpText('after', '\nExample:\n  synod chain attack selfish --share 0.4 --followed 0.5')
    .action(async (options: SelfishOptions) => {
      const { selfish } = await import('./work-attacks.ts')
      done(await selfish(options))
    })
}

function addGrowth(attack: Command, done: Done): void {
  addCommand(attack, 'growth', 'Measure how network delay wastes honest work and helps an attacker.', [
    {
      flag: '--blocks-per-delay',
      argument: 'blocks',
      fallback: 0.1,
      parse: positiveNumber,
      description: 'Number of blocks found while one block propagates to all miners',
      environment: false,
    },
    {
      flag: '--miners',
      argument: 'count',
      fallback: 10_000,
      parse: integerIn(1, 1_000_000),
      description: 'Number of miners, all with equal hash power; the exact value assumes very many',
      environment: false,
    },
    ...samplingFlags('blocks', { fallback: 200_000 }),
  ])
    .addHelpText('after', '\nExample:\n  synod chain attack growth --blocks-per-delay 0.5 --miners 4')
    .action(async (options: GrowthOptions) => {
      const { growth } = await import('./work-attacks.ts')
      done(await growth(options))
    })
}

function addTimewarp(attack: Command, done: Done): void {
  addCommand(attack, 'timewarp', 'Lower the difficulty with false timestamps, given most of the hash power.', [
    {
      flag: '--periods',
      argument: 'count',
      fallback: 6,
      parse: integerIn(1, 20),
      description: 'Number of difficulty periods, of 2,016 blocks each',
      environment: false,
    },
  ])
    .addHelpText('after', '\nExample:\n  synod chain attack timewarp --periods 10')
    .action(async (options: TimewarpOptions) => {
      const { timewarpAttack } = await import('./work-attacks.ts')
      done(timewarpAttack(options))
    })
}
