import { Command, CommanderError } from 'commander'
import type { RequestOp } from 'synod/store'
import { UsageError } from '../config/exit.ts'
import { addSettings, writtenOut } from '../config/options.ts'
import type { Setting } from '../config/options.ts'
import { requestSettings } from './kv-program.ts'
import { delRequest, getRequest, putRequest } from './kv-requests.ts'
import type { DelFlags, GetFlags, PutFlags } from './kv-requests.ts'
import { wordsOf } from './txn-words.ts'
import type { Word } from './txn-words.ts'

type Verb = keyof typeof requestSettings
type Flags = PutFlags & GetFlags & DelFlags

const expected = 'expected put <key> <value>, get <key> [<end>] or del <key> [<end>]'

/** Reads one operation of a transaction in the form of etcdctl, with the flags of the command of the same name. */
export function parseOperation(line: string): RequestOp {
  const [first, ...words] = wordsOf(line)
  const verb = first?.text
  if (verb !== 'put' && verb !== 'get' && verb !== 'del') throw new UsageError(expected)
  const { operands, flagWords } = separate(verb, words)
  const flags = flagsOf(requestSettings[verb], flagWords)
  const [key, second, ...more] = operands
  if (key === undefined || more.length > 0) throw new UsageError(expected)
  if (verb === 'get') return getRequest(key, second, flags)
  if (verb === 'del') return delRequest(key, second, flags)
  if (second === undefined && flags.ignoreValue !== true) throw new UsageError(expected)
  return putRequest(key, second, flags)
}

/** A flag that is taken for a key makes an interval that the user did not mean. A value may look like anything. */
function separate(verb: Verb, words: readonly Word[]): { operands: Uint8Array[]; flagWords: string[] } {
  const settings = requestSettings[verb]
  const operands: Uint8Array[] = []
  const flagWords: string[] = []
  let isArgument = false
  for (const [i, { text, bytes, isQuoted }] of words.entries()) {
    const setting = settings.find(({ flag }) => flag === text.split('=', 1)[0])
    const isFlag: boolean = !isArgument && setting !== undefined && !(isQuoted && verb === 'put')
    if (isArgument || isFlag) flagWords.push(text)
    else if (text === '--' && !isQuoted && i < words.length - 1)
      return { operands: [...operands, ...words.slice(i + 1).map((word) => word.bytes)], flagWords }
    else if (isQuoted || verb === 'put' || !text.startsWith('--')) operands.push(bytes)
    else
      throw new UsageError(`${text} is none of ${settings.map(({ flag }) => flag).join(', ')}: quote it if it is a key`)
    isArgument = isFlag && setting?.argument !== undefined && !text.includes('=')
  }
  return { operands, flagWords }
}

function flagsOf(settings: readonly Setting[], words: readonly string[]): Flags {
  if (words.length === 0) return {}
  const command = new Command().exitOverride().configureOutput({ outputError: () => {} })
  addSettings(
    command,
    settings.map((setting) => ({ ...setting, environment: false })),
  )
  try {
    return command.parse(writtenOut(words, command), { from: 'user' }).opts<Flags>()
  } catch (error) {
    if (error instanceof CommanderError) throw new UsageError(error.message.replace(/^error: /, ''))
    throw error
  }
}
