// Node.js runs TypeScript without checking its types, so options from users are checked at run time. This file has the
// rules for an option's value, the checks that apply them, and finally the detection of misspelled option names.

/** The values that an option accepts. `expected` completes the sentence "It must be …". */
export interface Rule {
  readonly expected: string
  readonly accepts: (value: unknown) => boolean
}

/** A rule for each option of the type `Options`, including the optional ones. An undefined value is never checked. */
export type Rules<Options> = { readonly [Name in keyof Options]-?: Rule }

/** The rules of any options type, by option name. */
type RulesByName = Readonly<Record<string, Rule>>

/** For option names that do not exist, but that users are known to try: a hint at what to do instead. */
export type Advice = Readonly<Record<string, string>>

/** Accepts everything. Use it for an option whose value is checked elsewhere. */
export const anyValue: Rule = { expected: 'any value', accepts: () => true }
export const aBoolean: Rule = { expected: 'true or false', accepts: (value) => typeof value === 'boolean' }
export const aString: Rule = { expected: 'a string', accepts: (value) => typeof value === 'string' }
export const aFunction: Rule = { expected: 'a function', accepts: (value) => typeof value === 'function' }
export const anArray: Rule = { expected: 'an array', accepts: Array.isArray }
export const anObject: Rule = {
  expected: 'an object',
  accepts: (value) => typeof value === 'object' && value !== null && !Array.isArray(value),
}
export const aNumber: Rule = { expected: 'a number', accepts: (value) => typeof value === 'number' && !isNaN(value) }
export const aPositiveNumber: Rule = {
  expected: 'a number greater than 0',
  accepts: (value) => typeof value === 'number' && value > 0,
}
export const aNonNegativeNumber: Rule = {
  expected: 'a number, 0 or greater',
  accepts: (value) => typeof value === 'number' && value >= 0,
}

export function anIntegerFrom(least: number): Rule {
  return {
    expected: `an integer of at least ${least}`,
    accepts: (value) => Number.isSafeInteger(value) && Number(value) >= least,
  }
}

export function oneOf(...allowed: readonly string[]): Rule {
  return {
    expected: `one of ${allowed.map(describeValue).join(', ')}`,
    accepts: (value) => allowed.some((choice) => choice === value),
  }
}

/** Throws `TypeError` unless the rule accepts the value. `what` names the value in the message. */
export function checkValue(what: string, value: unknown, { expected, accepts }: Rule): void {
  if (!accepts(value)) throw invalidValue(what, value, expected)
}

function invalidValue(what: string, value: unknown, expected: string): TypeError {
  return new TypeError(`${what} must be ${expected}, but got ${describeValue(value)}`)
}

/** Throws `TypeError` for an unknown option or an invalid value. `where` names the function in the message. */
export function checkOptions(where: string, options: object, rules: RulesByName, advice?: Advice): void {
  if (!anObject.accepts(options))
    throw new TypeError(`${where}: the options must be an object, but got ${describeValue(options)}`)

  for (const name in options) {
    const value: unknown = Reflect.get(options, name)
    if (value === undefined) continue

    const rule = Object.hasOwn(rules, name) ? rules[name] : undefined
    if (rule === undefined)
      throw new TypeError(`${where} has no option \`${name}\`: ${advice?.[name] ?? suggestName(name, rules)}`)
    if (!rule.accepts(value)) throw invalidValue(`${where}: \`${name}\``, value, rule.expected)
  }
}

/** Suggests the option whose name resembles the unknown one, or else lists all options. */
function suggestName(unknown: string, rules: object): string {
  const names = Object.keys(rules)
  const suggestion = names.find((name) => resembles(stem(unknown), stem(name)))
  return suggestion === undefined ? `expected ${names.join(', ')}` : `did you mean \`${suggestion}\`?`
}

/** Formats a value for an error message. Strings are quoted, so that "2" does not look like 2. */
function describeValue(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value)
  if (typeof value === 'bigint') return `${value}n`
  if (typeof value === 'function') return 'a function'
  if (Array.isArray(value)) return `[${value.map(describeValue).join(', ')}]`
  return typeof value === 'object' && value !== null ? 'an object' : String(value)
}

/**
 * Throws `TypeError` if one of the options in `names` is not set, and `options` has a key that looks like a misspelling
 * of it. Use it where the options have no table of rules for `checkOptions`.
 */
export function checkSpelling<Options extends object>(
  where: string,
  options: Options,
  names: readonly (keyof Options & string)[],
): void {
  const unset = names.filter((name) => options[name] === undefined)
  for (const [key, value] of Object.entries(options)) {
    if (value === undefined) continue
    const suggestion = unset.find((name) => resembles(stem(key), stem(name)))
    if (suggestion !== undefined)
      throw new TypeError(`${where} has no option \`${key}\`: did you mean \`${suggestion}\`?`)
  }
}

/**
 * Drops what people often vary in a name: its case, a leading "max", and a singular or plural ending. For example,
 * `maxRetries` and `retry` both become "retr", and `value` and `values` both become "valu".
 */
function stem(name: string): string {
  return name
    .toLowerCase()
    .replace(/^max_?/, '')
    .replace(/(ies|y|e?s+(es)?|e)$/, '')
}

/**
 * Whether the words differ by at most one letter that was added, dropped, replaced or swapped with the next. Short
 * words must be equal, because many unrelated ones are that close.
 */
function resembles(a: string, b: string): boolean {
  if (a === b) return true
  if (Math.max(a.length, b.length) < 5) return false

  // Compare what follows the common prefix. The loop ends because the words differ.
  let prefix = 0
  while (a[prefix] === b[prefix]) prefix++
  const restA = a.slice(prefix)
  const restB = b.slice(prefix)

  const isSwapped = restA[0] === restB[1] && restA[1] === restB[0] && restA.slice(2) === restB.slice(2)
  const isReplaced = restA.slice(1) === restB.slice(1)
  const isAddedOrDropped = restA.slice(1) === restB || restA === restB.slice(1)
  return isSwapped || isReplaced || isAddedOrDropped
}
