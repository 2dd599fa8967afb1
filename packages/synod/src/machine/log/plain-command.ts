import { Malformed, type Reader, type Writer } from '../../core/index.ts'
import { partsOf, readClient, readKey, readTime, writeParts } from './fields.ts'
import type { CommandOperation } from './operations.ts'

// Writes and reads the fields of a command in the _plain_ encoding of log operations, which is used from cluster
// level 2 on. plain-encoding.ts writes the operation's kind before them.

/**
 * A command has one byte of flags. The bits with the values 1, 2 and 4 come from `partsOf`, and say which optional
 * parts follow: a time, an idempotency key and a client. The bit with this value holds the field `isAmongDialects`.
 */
const amongDialectsBit = 8

/** The field `isStrict` is not written, because it is always true at the levels that use this encoding. */
export function writeCommand(out: Writer, command: CommandOperation): void {
  out.u53(command.session)
  out.u53(command.sequence)
  out.u53(command.lowest)
  out.text(command.text)
  out.u8(partsOf(command) | (command.isAmongDialects ? amongDialectsBit : 0))
  writeParts(out, command)
}

export function readCommand(input: Reader): CommandOperation {
  const session = input.u53()
  const sequence = input.u53()
  const lowest = input.u53()
  const text = input.text()

  const flags = input.u8()
  // No bit above `amongDialectsBit` may be set.
  if (flags >= 2 * amongDialectsBit) throw new Malformed(`a command has the invalid flags ${flags}`)
  const isAmongDialects = (flags & amongDialectsBit) !== 0

  const time = readTime(input, flags)
  const key = readKey(input, flags)
  const client = readClient(input, flags)
  return { type: 'command', session, sequence, lowest, text, time, key, client, isStrict: true, isAmongDialects }
}
