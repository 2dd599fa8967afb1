/**
 * Reads a log entry that a Byzantine member may have written. An entry that cannot be read is skipped, and all members
 * must skip the same entries, even if they run different releases. This release therefore refuses exactly what the
 * oldest release that may be in the cluster cannot read.
 *
 * @module
 */
import { Malformed, Reader } from '../../core/index.ts'
import { readCommandBatch, readQueryBatch } from '../signed/batch.ts'
import { isClientCall } from '../system/clients.ts'
import { isName } from '../system/limits.ts'
import { decodeValue, isRichText } from '../values/values.ts'
import { nextOperation, readWritten } from './codec.ts'
import { undisguised } from './earlier-encoding.ts'
import type { Rules } from './levels.ts'
import type { CommandOperation, Operation } from './operations.ts'
import { encodingOfKind } from './plain-encoding.ts'

/** What the members can read, given the state of the cluster before the entry. */
export interface Readers {
  /** The new formats and behaviors that all members have turned on, by raising the _cluster level_. */
  readonly rules: Rules
  /** The version of the user's machine, or 0 if it has none. */
  readonly version: number
  /** Whether every member claims to run a build that knows _strict_ commands. */
  readonly allKnowStrict: boolean
}

/** Throws `Malformed` if the entry must be skipped. */
export function readUntrustedEntry(entry: Uint8Array, readers: Readers): Operation[] {
  const operations: Operation[] = []
  const input = new Reader(entry)

  while (nextOperation(input)) {
    // The operation's first byte is its kind. If the operation is empty, `readWritten` below refuses it.
    const kind = entry[input.at] ?? 0
    const neededRule = encodingOfKind(kind)?.needs
    if (neededRule !== undefined && !readers.rules[neededRule])
      throw new Malformed('an operation needs a higher cluster level')

    // The operation as it stands in the log, which may be a disguise (see below).
    const written = readWritten(input)

    // A client's batch is parsed here only so that a malformed one throws.
    if (written.type === 'signedCommands') readCommandBatch(written.text)
    if (written.type === 'orderedQueries') readQueryBatch(written.text)

    // At low cluster levels, newer kinds of operation are disguised as commands, so that earlier builds can get past
    // them. Such a build checks them like any command, so this one checks them too, before it removes the disguise.
    const operation = written.type === 'command' ? checkedCommand(written, readers) : written
    operations.push(undisguised(operation))
  }
  return operations
}

/** Returns the command as all members understand it. Throws `Malformed` if some member would not accept it. */
function checkedCommand(command: CommandOperation, { rules, version, allKnowStrict }: Readers): CommandOperation {
  const { text, time, key, client } = command

  // This throws if the text is not a valid value.
  decodeValue(text)

  // An honest proposer adds its clock's `time` to a command only once the machine has a version.
  if (time !== undefined && version === 0) throw new Malformed('a command has a time before the first version')

  // Keys and clients are new in level 1.
  const hasKeyOrClient = key !== undefined || client !== undefined
  if (hasKeyOrClient && !rules.keysAndClients) throw new Malformed('a command needs level 1')
  if (key !== undefined && !isName(key.name)) throw new Malformed('a command has an invalid key')
  if (client !== undefined && !isClientCall(client)) throw new Malformed('a command has an invalid client')

  // An old build is one that knows no strict commands. Each of three facts rules it out: all members claim to know
  // them, the machine has a version, or the cluster has reached the level with the rule `plainEncoding`.
  const mayHaveOldBuild = !allKnowStrict && version === 0 && !rules.plainEncoding
  if (!mayHaveOldBuild) return command

  // Do as that build does: skip an entry with a rich value, and treat any other command as not strict.
  if (isRichText(text)) throw new Malformed('a member cannot read a rich value')
  return { ...command, isStrict: false }
}
