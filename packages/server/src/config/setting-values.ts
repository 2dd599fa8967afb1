import type { Option } from 'commander'
import { InvalidArgumentError } from 'commander'
import { isScalar, isSeq } from 'yaml'
import type { Node } from 'yaml'
import { refusalOfEtcdFlag } from './etcd/etcd-flag-values.ts'
import { UsageError } from '../base/exit.ts'
import { takesValue, yesOrNo } from './options.ts'

// Converts the YAML nodes of a configuration file to the values that the command line would give for the same text.

/** The text of a key in a YAML map. A key that is itself a list or a map gives '', which matches no setting. */
export function keyTextOf(key: unknown): string {
  return isScalar(key) ? String(key.value) : ''
}

/** Where a YAML node begins in the file's text. */
export function offsetOf(node: unknown): number {
  return (node as Node | null)?.range?.[0] ?? 0
}

/** `name:`, `name: ~` and `name: null` have no value. In quotes, the last two are strings. */
export function isNothing(node: Node | null | undefined): boolean {
  if (node === null || node === undefined) return true
  return isScalar(node) && (node.value === '' || (node.type === 'PLAIN' && /^(~|null)$/i.test(String(node.value))))
}

const controlOrInvisible = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u
const unusualSpace = /(?! )\p{Zs}/u
const spaceAtEitherEnd = /^ | $/u
const typographicQuoteAtEitherEnd = /^[“”„«»‘’‚]|[“”„«»‘’]$/u

/** Finds the first character that was probably left behind by copying from a web page. */
const strayCharacter = new RegExp(
  [controlOrInvisible, unusualSpace, spaceAtEitherEnd, typographicQuoteAtEitherEnd]
    .map(({ source }) => source)
    .join('|'),
  'u',
)

/**
 * The text that a value would have on the command line, where a list is written with commas. Returns undefined if there
 * is no value. Throws a `UsageError` for a nested value, or for one with a stray character.
 */
export function valueTextOf(node: Node | null | undefined): string | undefined {
  if (isNothing(node)) return undefined
  if (isSeq(node)) {
    // An item that is empty, or is itself a list, gives undefined and is refused.
    const parts = node.items.map((item) => (isSeq(item) ? undefined : valueTextOf(item as Node | null)))
    if (parts.includes(undefined)) throw new UsageError('expected a value, or a list of values')
    return parts.length === 0 ? undefined : parts.join(',')
  }
  if (!isScalar(node)) throw new UsageError('expected a value, or a list of values')

  // A value in block style (after `|` or `>`) ends with a newline, which is not meant to be part of it.
  const isBlock = node.type?.startsWith('BLOCK_') === true
  const text = isBlock ? String(node.value).replace(/\n+$/, '') : String(node.value)

  const [stray] = strayCharacter.exec(text) ?? []
  if (stray === undefined) return text
  throw new UsageError(
    `${JSON.stringify(text)} has ${describeCharacter(stray)}, which is not allowed in a setting: retype the value`,
  )
}

/** Names a character that is invisible, or that looks like another one. */
export function describeCharacter(character: string): string {
  const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')
  if (character === ' ') return 'a space at its beginning or end'
  return /\p{P}/u.test(character) ? `the quotation mark ${character}` : `the invisible character U+${code}`
}

/** Helm and other Go programs write large integers as `8e+09`. */
function withoutExponent(text: string): string {
  return /^\d+(\.\d+)?e\+?\d+$/i.test(text) ? String(Number(text)) : text
}

/** Converts a setting's text as the command line would. Throws a `UsageError` if it is invalid. */
export function valueOf(option: Option, text: string): unknown {
  // etcd has flags that Synod accepts only with certain values.
  const refusal = refusalOfEtcdFlag(option.long ?? '', text)
  if (refusal !== undefined) throw new UsageError(`${JSON.stringify(text)}: ${refusal}`)

  if (!takesValue(option)) {
    const isOn = yesOrNo(text)
    if (isOn === undefined) throw new UsageError(`${JSON.stringify(text)}: expected true or false`)
    return isOn
  }

  try {
    // A value that may be omitted is never a number, so text such as 2027e1 must stay as it is.
    const argument = option.optional ? text : withoutExponent(text)
    // The parser's second argument is the flag's previous value. A file sets each flag only once.
    return option.parseArg === undefined ? text : option.parseArg(argument, undefined)
  } catch (error) {
    if (error instanceof InvalidArgumentError) throw new UsageError(`${JSON.stringify(text)}: ${error.message}`)
    throw error
  }
}
