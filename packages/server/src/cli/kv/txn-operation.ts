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

const expected = 'expected put <key> <value>, get <key> [<end>] or del <key> [<end>]'

/**
 * Parses one operation of `synod txn`, such as `get config/ --prefix`, in etcdctl's syntax. It accepts the flags of the
 * command with the same name.
 */
export function parseOperation(line: string): RequestOp {
  const [first, ...words] = wordsOf(line)
  const verb = first?.text
  if (verb !== 'put' && verb !== 'get' && verb !== 'del') throw new UsageError(expected)

  const { operands, flagWords } = separateFlags(verb, words)
  const flags = flagsOf(requestSettings[verb], flagWords)
  const [key, second, ...more] = operands
  if (key === undefined || more.length > 0) throw new UsageError(expected)

  if (verb === 'get') return getRequest(key, second, flags)
  if (verb === 'del') return deletionOf(key, second, flags)
  if (second === undefined && flags.ignoreValue !== true) throw new UsageError(expected)
  return putRequest(key, second, flags)
}

/** Builds a delete operation. It refuses an empty key, so that an unset variable in a script cannot delete all keys. */
export function deletionOf(key: Uint8Array, end: Uint8Array | undefined, flags: DelFlags): RequestOp {
  if (key.length > 0) return delRequest(key, end, flags)
  throw new UsageError(String.raw`the key is empty: to delete all keys, write del "\x00" --from-key`)
}

/** Sorts the words after the verb into operands, and flags with their values. Everything after `--` is an operand. */
function separateFlags(verb: Verb, words: readonly Word[]): { operands: Uint8Array[]; flagWords: string[] } {
  const operands: Word[] = []
  const flagWords: string[] = []
  const dashesAt = words.findIndex(({ text, isQuoted }) => text === '--' && !isQuoted)
  // In `put -- v` and `get --`, there are no other words for the key, so `--` is the key.
  const operandsNeeded = verb === 'put' ? 2 : 1
  const flagsEnd = dashesAt >= 0 && words.length > operandsNeeded ? dashesAt : words.length

  // Whether the previous word was a flag that takes this word as its value.
  let isFlagValue = false
  for (const word of words.slice(0, flagsEnd)) {
    const setting: Setting | undefined = isFlagValue ? undefined : settingOf(verb, word, operands.length)
    if (isFlagValue || setting !== undefined) flagWords.push(word.text)
    else operands.push(word)
    isFlagValue = setting?.argument !== undefined && !word.text.includes('=')
  }

  refuseUnknownFlag(verb, operands)
  return { operands: [...operands, ...words.slice(flagsEnd + 1)].map(({ bytes }) => bytes), flagWords }
}

/**
 * Returns the flag that this word names, or undefined if it is an operand. A quoted word is an operand, except for
 * `--prefix` after a key, which is never meant as a range end.
 */
function settingOf(verb: Verb, { text, isQuoted }: Word, operandsBefore: number): Setting | undefined {
  if (isQuoted && !(text === '--prefix' && operandsBefore === 1)) return undefined
  return requestSettings[verb].find(({ flag }) => flag === text.split('=', 1)[0])
}

/**
 * Throws if an unquoted operand looks like a flag: a misspelled flag must not become a key, a value or the end of a
 * range. Any kind of dash counts, because editors turn `--` into a typographic one.
 */
function refuseUnknownFlag(verb: Verb, operands: readonly Word[]): void {
  const isFlag = ({ text, isQuoted }: Word): boolean => !isQuoted && /^(?:\p{Dash}+[a-z]|--.)/iu.test(text)
  const unknown = operands.find(isFlag)
  if (unknown === undefined) return
  const known = requestSettings[verb].map(({ flag }) => flag).join(', ')
  throw new UsageError(`${unknown.text} is not one of ${known}: quote it if it is a key or a value`)
}

function flagsOf(settings: readonly Setting[], words: readonly string[]): Flags {
  if (words.length === 0) return {}
  const command = new Command().exitOverride().configureOutput({ outputError: () => {} })
  const withoutEnvironment = settings.map((setting) => ({ ...setting, environment: false as const }))
  addSettings(command, withoutEnvironment)

  try {
    return command.parse(expandBooleanFlags(words, command), { from: 'user' }).opts<Flags>()
  } catch (error) {
    if (error instanceof CommanderError) throw new UsageError(error.message.replace(/^error: /, ''))
    throw error
  }
}
