/**
 * Reads an entry that a Byzantine member may have written. Every member must skip the same entries, so this release
 * refuses exactly what the oldest release of the cluster's level cannot read.
 *
 * @module
 */
import { Malformed, Reader } from '../../core/index.ts'
import { readCommandBatch, readQueryBatch } from '../signed/batch.ts'
import { isClientCall } from '../system/clients.ts'
import { isName } from '../system/limits.ts'
import { decodeValue, isRichText } from '../values.ts'
import { nextOperation, readWritten } from './codec.ts'
import { revealed } from './earlier-encoding.ts'
import type { Rules } from './levels.ts'
import type { CommandOperation, Operation } from './operations.ts'
import { encodingOfKind } from './plain-encoding.ts'

/** What the members can read, given the state of the cluster before the entry. */
export interface Readers {
  readonly rules: Rules
  /** The version of the machine. */
  readonly version: number
  /**
   * False if a member claims to run a build without _strict_ commands. Those are checked for mistakes in the user's code,
   * and may contain _rich_ values, which are not JSON.
   */
  readonly allKnowStrict: boolean
}

/** Throws `Malformed` if the entry must be skipped. */
export function readUntrustedEntry(entry: Uint8Array, readers: Readers): Operation[] {
  const operations: Operation[] = []
  const input = new Reader(entry)

  while (nextOperation(input)) {
    // The operation's first byte is its kind. An empty operation is refused by `readWritten` below.
    const needs = encodingOfKind(entry[input.at] ?? 0)?.needs
    if (needs !== undefined && !readers.rules[needs]) throw new Malformed('an operation needs a higher cluster level')

    // Batches are parsed here only to see whether they are malformed.
    const written = readWritten(input)
    if (written.type === 'signedCommands') readCommandBatch(written.text)
    if (written.type === 'orderedQueries') readQueryBatch(written.text)

    const operation = written.type === 'command' ? checkedCommand(written, readers) : written
    operations.push(revealed(operation))
  }
  return operations
}

/** Throws `Malformed` if the command is invalid, or needs more than the members support. */
function checkedCommand(command: CommandOperation, { rules, version, allKnowStrict }: Readers): CommandOperation {
  const { text, time, key, client } = command

  // This throws if the text is not a valid value.
  decodeValue(text)

  if (time !== undefined && version === 0) throw new Malformed('a command has a time before the first version')
  if ((key ?? client) !== undefined && !rules.keysAndClients) throw new Malformed('a command needs level 1')
  if (key !== undefined && !isName(key.name)) throw new Malformed('a command has an invalid key')
  if (client !== undefined && !isClientCall(client)) throw new Malformed('a command has an invalid client')

  // A build without strict commands skips an entry with a rich value, and ignores the mark of a strict command.
  const isLenient = !allKnowStrict && version === 0 && !rules.plainEncoding
  if (!isLenient) return command

  if (isRichText(text)) throw new Malformed('a member cannot read a rich value')
  return { ...command, isStrict: false }
}
