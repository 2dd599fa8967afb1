import { Writer } from '../core/index.ts'
import { appendOperation, encodeOperation, type Operation } from '../store/index.ts'

/** The bytes of a command with these operations. */
export function commandOf(operations: readonly Operation[]): Uint8Array {
  const command = new Writer()
  for (const operation of operations) {
    const one = new Writer()
    encodeOperation(one, operation)
    appendOperation(command, one.control.subarray(0, one.length))
  }
  return command.control.subarray(0, command.length)
}
