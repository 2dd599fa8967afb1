import { seeded } from 'synod/internal/core'
import type { RandomState } from 'synod/internal/core'
import { grouped } from 'synod/internal/simulator'
import { printLine, table } from '../../terminal/output.ts'
import { exitCodes, UsageError } from '../../base/exit.ts'
import { isFile, moduleOf, refuseInExecutable } from '../simulate/protocol-file.ts'
import { groupCount, measure, percent, withMargin } from './measure.ts'

// `synod chain attack` without a built-in attack: it lists the attacks, or measures one from a user's module.

/** Each attack's target protocol and effect. */
const attacks: readonly { readonly name: string; readonly protocol: string; readonly effect: string }[] = [
  { name: 'double-spend', protocol: 'proof-of-work', effect: 'Reverses a confirmed payment' },
  { name: 'selfish', protocol: 'proof-of-work', effect: 'Earns more blocks than its share of the hash power' },
  { name: 'growth', protocol: 'proof-of-work', effect: 'Network delay wastes honest work' },
  { name: 'timewarp', protocol: 'proof-of-work', effect: 'False timestamps lower the difficulty' },
  { name: 'nothing-at-stake', protocol: 'proof-of-stake', effect: 'Validators vote on both sides of a fork' },
  { name: 'two-blocks', protocol: 'both stake protocols', effect: 'A producer spends the same money in two blocks' },
  { name: 'long-range', protocol: 'proof-of-stake', effect: 'Old keys sign a forged history' },
  { name: 'balancing', protocol: 'proof-of-stake', effect: 'A few votes keep honest validators split' },
  { name: 'leak', protocol: 'proof-of-stake', effect: 'Both halves of a partition finalize' },
  { name: 'split', protocol: 'delegated-proof-of-stake', effect: 'Late messages make two branches irreversible' },
]

/**
 * Handles `synod chain attack [NAME]` when NAME is not a built-in attack, since those are subcommands of their own.
 * Without a name, it lists the attacks. Otherwise the name must be a file with the user's own attack.
 */
export async function attackNamed(name?: string): Promise<number> {
  if (name === undefined) return listAttacks()
  if (isFile(name)) return runOwnAttack(name)

  const builtIn = attacks.map((attack) => attack.name).join(', ')
  throw new UsageError(`unknown attack ${name}: use one of ${builtIn}, or a file with your own`)
}

function listAttacks(): number {
  printLine(table(attacks.map(({ name, protocol, effect }) => [name, protocol, effect])))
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
  refuseInExecutable(file)
  const { attack } = await moduleOf(file)
  if (!isOwnAttack(attack))
    throw new UsageError(
      `${file} exports no attack: expected \`export const attack = { name, attempt: (stream) => … }\``,
    )

  const { name, exact, attempts = 100_000 } = attack
  // A user's attack has no --seed flag.
  const fixedSeed = 1
  const generator = seeded(fixedSeed)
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
