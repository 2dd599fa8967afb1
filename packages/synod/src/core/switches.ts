// A _switch_ is a boolean option. Its value often comes from an environment variable, and so is text. JavaScript takes
// the text 'false' for true, and a comparison with `true` takes the text 'true' for false.
//
// A new switch should have the rule `aBoolean`, which refuses text. The functions here are for the switches that were
// released without that rule, and to which programs may pass 'true' or 1.

const onText = /^(?:true|t|yes|y|on|enabled?|1)$/i
const offText = /^(?:false|f|no|n|off|disabled?|0|)$/i

/** Whether the text means true or false. */
export function isSwitchText(text: string): boolean {
  return onText.test(text.trim()) || offText.test(text.trim())
}

/**
 * Returns whether a switch is on. Text counts as what it says, and any other value by its truthiness. Throws a
 * `TypeError` for text that says neither. `what` names the option in that error.
 */
export function readSwitch(what: string, value: unknown): boolean {
  if (typeof value !== 'string') return Boolean(value)

  const text = value.trim()
  if (onText.test(text)) return true
  if (offText.test(text)) return false
  throw new TypeError(`${what} must be true or false, but got ${JSON.stringify(value)}`)
}

/**
 * Returns the options with a boolean for each of the named switches that is set. If all are booleans already, the
 * result is `options` itself.
 */
export function withSwitches<Options extends object>(
  options: Options,
  names: readonly (keyof Options & string)[],
): Options {
  const unconverted = names.filter((name) => options[name] !== undefined && typeof options[name] !== 'boolean')
  if (unconverted.length === 0) return options

  // Null counts as not set, so that the switch keeps its default.
  const converted = unconverted.map((name) => {
    const value = options[name]
    return [name, value === null ? undefined : readSwitch(name, value)] as const
  })
  return { ...options, ...Object.fromEntries(converted) }
}
