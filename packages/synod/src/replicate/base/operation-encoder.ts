import { Writer } from '../../core/index.ts'
import { writeOperation, type MachineState, type Operation } from '../../machine/index.ts'

/** Encodes a member's operations for the log. Every command passes through here, so they all share one buffer. */
export class OperationEncoder {
  private readonly out = new Writer(1024)
  /** The view that `encode` has last returned. */
  private lastView: Uint8Array = new Uint8Array(0)
  /** The buffer into which `lastView` points. The writer replaces its buffer when it grows. */
  private lastViewBuffer: Uint8Array | undefined

  /** Returns a view of the shared buffer, which is valid only until the next call. */
  encode(operation: Operation, rules: MachineState['rules']): Uint8Array {
    const { out } = this
    out.reset()
    writeOperation(operation, rules, out)

    // Creating a view of the buffer costs about as much as writing a small command, so the last view is reused if it
    // still fits. That is common, since commands often have the same length.
    const isSameView = this.lastView.length === out.length && this.lastViewBuffer === out.control
    if (!isSameView) {
      this.lastViewBuffer = out.control
      this.lastView = out.written
    }
    return this.lastView
  }
}
