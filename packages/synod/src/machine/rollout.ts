/**
 * The `rollout` option of a machine. During a rolling deployment, new code runs while the cluster still has the old
 * version. The option lists the commands that may be proposed in that time. All others wait for the switch.
 *
 * @module
 */
import type { Rollout } from './handler-types.ts'

/** The `rollout` option, whatever the machine's commands are. */
export type AnyRollout = Rollout<Record<string, (state: never, input: unknown) => unknown>>

/** Throws a `TypeError` unless the option describes the rollout of this version. `names` has the declared commands. */
export function checkedRollout(given: unknown, version: number, names: ReadonlyMap<string, unknown>): AnyRollout {
  const { from = -1, to, commands } = (given ?? {}) as Partial<AnyRollout>
  if (to !== version)
    throw new TypeError(
      `rollout.to is ${to}, but the machine has version ${version}: review \`rollout\` for each new version`,
    )
  if (!Number.isInteger(from) || from < 1 || from >= to)
    throw new TypeError(
      `rollout.from must be the version that the cluster runs now, which is below ${to} and at least 1`,
    )

  if (typeof commands !== 'object' || commands === null || Array.isArray(commands))
    throw new TypeError('rollout.commands must be an object with the commands that may run before the switch')
  for (const [name, allows] of Object.entries(commands)) {
    if (!names.has(name)) throw new TypeError(`rollout.commands: there is no command named ${name}`)
    if (typeof allows !== 'boolean' && typeof allows !== 'function')
      throw new TypeError(`rollout.commands.${name} must be a boolean, or a function of the input that returns one`)
  }

  return { from, to, commands }
}

/**
 * Whether the command `name` may run with this input before the switch. `version` is the one that the cluster has now.
 */
export function runsEarly({ from, commands }: AnyRollout, version: number, name: string, input: unknown): boolean {
  if (version < from || !Object.hasOwn(commands, name)) return false

  const allows = commands[name]
  return (typeof allows === 'function' ? allows(input) : allows) === true
}
