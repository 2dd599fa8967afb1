import { Malformed, type Reader, type Writer } from '../../core/index.ts'
import { partsOf, readClient, readKey, readTime, writeParts } from './fields.ts'
import type { CommandOperation } from './operations.ts'

// Writes and reads a user's command as it is stored in the log. This format is called the _plain_ encoding. A cluster
// uses it once upgrades have raised the cluster level to 2. The fields are, in order:
//
// - `session` and `sequence` identify the call, so that it takes effect once even if it is proposed again.
// - `lowest` says that the proposer no longer waits for any command with a lower sequence number.
// - `text` is the user's encoded command.
// - One byte of flags.
// - Up to three optional _parts_: the proposer's time, an idempotency key, and the remote client that made the call.
//   The flags 1, 2 and 4 say which of them are present.

/** The flag for `isAmongDialects`. */
const amongDialectsBit = 8

/** `isStrict` is not written. It is always true in a cluster that uses this encoding. */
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
