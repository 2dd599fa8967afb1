/**
 * The `rollout` option of a machine. During a rolling deployment, new code runs while the cluster still has the old
 * version. The option lists the commands that may be proposed in that time. All others wait for the switch.
 *
 * @module
 */
import type { Rollout } from './handler-types.ts'

/** The `rollout` option, whatever the machine's commands are. */
export type AnyRollout = Rollout<Record<string, (state: never, input: unknown) => unknown>>

/**
 * Validates the option, and returns it. Throws a `TypeError` unless it describes a rollout to the machine's `version`.
 */
export function checkedRollout(
  given: unknown,
  version: number,
  declaredCommands: ReadonlyMap<string, unknown>,
): AnyRollout {
  const { from, to, commands } = (given ?? {}) as Partial<AnyRollout>
  if (to !== version)
    throw new TypeError(
      `rollout.to is ${to}, but the machine has version ${version}: review \`rollout\` for each new version`,
    )
  if (from === undefined || !Number.isInteger(from) || from < 1 || from >= to)
    throw new TypeError(
      `rollout.from must be the version that the cluster runs now, which is below ${to} and at least 1`,
    )

  if (typeof commands !== 'object' || commands === null || Array.isArray(commands))
    throw new TypeError('rollout.commands must be an object with the commands that may run before the switch')
  for (const [name, rule] of Object.entries(commands)) {
    if (!declaredCommands.has(name)) throw new TypeError(`rollout.commands: there is no command named ${name}`)
    if (typeof rule !== 'boolean' && typeof rule !== 'function')
      throw new TypeError(`rollout.commands.${name} must be a boolean, or a function of the input that returns one`)
  }

  return { from, to, commands }
}

/** Whether the command `name` may run with this input while the cluster still has the older `clusterVersion`. */
export function runsEarly(
  { from, commands }: AnyRollout,
  clusterVersion: number,
  name: string,
  input: unknown,
): boolean {
  // The option says nothing about versions before `from`, or about commands that it does not list.
  if (clusterVersion < from || !Object.hasOwn(commands, name)) return false

  const rule = commands[name]
  const verdict: unknown = typeof rule === 'function' ? rule(input) : rule
  // Only `true` counts, because a user's function might return something else that is truthy, such as a promise.
  return verdict === true
}
