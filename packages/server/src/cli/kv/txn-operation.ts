import { Command, CommanderError } from 'commander'
import type { RequestOp } from 'synod/internal/store'
import { UsageError } from '../../base/exit.ts'
import { addSettings, expandBooleanFlags } from '../../config/options.ts'
import type { Setting } from '../../config/options.ts'
import { delRequest, getRequest, putRequest } from './kv-requests.ts'
import type { DelFlags, GetFlags, PutFlags } from './kv-requests.ts'
import { requestSettings } from './request-settings.ts'
import { wordsOf } from './txn-words.ts'
import type { Word } from './txn-words.ts'

type Verb = keyof typeof requestSettings
type Flags = PutFlags & GetFlags & DelFlags

const usage = 'expected put <key> <value>, get <key> [<end>] or del <key> [<end>]'

/**
 * Parses one operation of `synod txn`, such as `get config/ --prefix`, in etcdctl's syntax. An operation is a verb,
 * followed by operands (the key, and a value or a range end) and by the flags of the command with the same name.
 */
export function parseOperation(line: string): RequestOp {
  const [firstWord, ...words] = wordsOf(line)
  const verb = firstWord?.text
  if (verb !== 'put' && verb !== 'get' && verb !== 'del') throw new UsageError(usage)

  const { operands, flagWords } = separateFlags(verb, words)
  const flags = parseFlags(requestSettings[verb], flagWords)
  const [key, valueOrEnd, ...surplus] = operands
  if (key === undefined || surplus.length > 0) throw new UsageError(usage)

  if (verb === 'get') return getRequest(key, valueOrEnd, flags)
  if (verb === 'del') return deletionOf(key, valueOrEnd, flags)

  // A put needs a value, unless `--ignore-value` keeps the current one.
  if (valueOrEnd === undefined && flags.ignoreValue !== true) throw new UsageError(usage)
  return putRequest(key, valueOrEnd, flags)
}

/** Builds a delete operation. It refuses an empty key, so that an unset variable in a script cannot delete all keys. */
export function deletionOf(key: Uint8Array, end: Uint8Array | undefined, flags: DelFlags): RequestOp {
  if (key.length > 0) return delRequest(key, end, flags)
  throw new UsageError(String.raw`the key is empty: to delete all keys, write del "\x00" --from-key`)
}

/** Sorts the words after the verb into operands, and flags with their values. */
function separateFlags(verb: Verb, words: readonly Word[]): { operands: Uint8Array[]; flagWords: string[] } {
  const { beforeDashes, afterDashes } = splitAtDashes(verb, words)
  const operands: Word[] = []
  const flagWords: string[] = []

  // True after a flag such as the `--limit` in `--limit 5`, whose value is the next word. Not so after `--limit=5`.
  let expectsFlagValue = false
  for (const word of beforeDashes) {
    if (expectsFlagValue) {
      flagWords.push(word.text)
      expectsFlagValue = false
      continue
    }

    const flag = flagNamedBy(word, verb, operands.length)
    if (flag === undefined) {
      operands.push(word)
    } else {
      flagWords.push(word.text)
      expectsFlagValue = flag.argument !== undefined && !word.text.includes('=')
    }
  }

  refuseUnknownFlag(verb, operands)
  return { operands: [...operands, ...afterDashes].map(({ bytes }) => bytes), flagWords }
}

/**
 * As in a shell, an unquoted `--` ends the flags, and every word after it is an operand. The exception is a line with
 * no word to spare, such as `put -- v` or `get --`. There, `--` is needed as an operand itself.
 */
function splitAtDashes(verb: Verb, words: readonly Word[]): Record<'beforeDashes' | 'afterDashes', readonly Word[]> {
  const dashesAt = words.findIndex(({ text, isQuoted }) => text === '--' && !isQuoted)
  const operandsNeeded = verb === 'put' ? 2 : 1
  if (dashesAt < 0 || words.length <= operandsNeeded) return { beforeDashes: words, afterDashes: [] }

  return { beforeDashes: words.slice(0, dashesAt), afterDashes: words.slice(dashesAt + 1) }
}

/** Returns the verb's flag that this word names, or undefined if the word is an operand. */
function flagNamedBy({ text, isQuoted }: Word, verb: Verb, operandsBefore: number): Setting | undefined {
  // Quotes make a word an operand. The exception is `get key "--prefix"`: nobody means that as the end of a range.
  const isPrefixAfterKey = text === '--prefix' && operandsBefore === 1
  if (isQuoted && !isPrefixAfterKey) return undefined

  const [name] = text.split('=', 1)
  return requestSettings[verb].find(({ flag }) => flag === name)
}

/** Dashes and a letter, or `--` and anything. Any kind of dash counts, as editors turn `--` into a typographic one. */
const flagLikePattern = /^(?:\p{Dash}+[a-z]|--.)/iu

/** Throws if an unquoted operand looks like a flag. A misspelled flag must not become a key, a value or a range end. */
function refuseUnknownFlag(verb: Verb, operands: readonly Word[]): void {
  const unknown = operands.find(({ text, isQuoted }) => !isQuoted && flagLikePattern.test(text))
  if (unknown === undefined) return

  const known = requestSettings[verb].map(({ flag }) => flag).join(', ')
  throw new UsageError(`${unknown.text} is not one of ${known}: quote it if it is a key or a value`)
}

/** Parses flags with commander, so that they work just as on the command line. */
function parseFlags(settings: readonly Setting[], words: readonly string[]): Flags {
  if (words.length === 0) return {}

  // This parser throws its errors, instead of printing them and exiting. It reads no environment variables.
  const parser = new Command().exitOverride().configureOutput({ outputError: () => {} })
  const withoutEnvironment = settings.map((setting) => ({ ...setting, environment: false as const }))
  addSettings(parser, withoutEnvironment)

  try {
    // `expandBooleanFlags` translates etcdctl's form `--prefix=true`, which commander does not understand.
    return parser.parse(expandBooleanFlags(words, parser), { from: 'user' }).opts<Flags>()
  } catch (error) {
    if (error instanceof CommanderError) throw new UsageError(error.message.replace(/^error: /, ''))
    throw error
  }
}
