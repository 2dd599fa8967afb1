import type { NodeId } from '../core/index.ts'

/** A simulated machine, with the number of operations that have changed its disk so far. */
interface Machine {
  readonly id: NodeId
  readonly operations: number
}

interface ArmedCut {
  /** The cut is due when the machine's `operations` reach this number. */
  readonly dueAt: number
  readonly cut: () => void
}

/** Power cuts that wait for a number of disk operations, so that they hit a machine in the middle of its writes. */
export class ArmedPowerCuts {
  private readonly cutsByNode = new Map<NodeId, ArmedCut[]>()

  /** Calls `cut` after this many further disk operations of the machine. Returns a function that cancels the call. */
  arm({ id, operations }: Machine, furtherOperations: number, cut: () => void): () => void {
    const armed = { dueAt: operations + furtherOperations, cut }
    this.cutsByNode.set(id, [...(this.cutsByNode.get(id) ?? []), armed])

    return () => {
      const others = (this.cutsByNode.get(id) ?? []).filter((other) => other !== armed)
      this.cutsByNode.set(id, others)
    }
  }

  /** Call this after each disk operation. It fires the cuts that are due. */
  onDiskOperation({ id, operations }: Machine): void {
    const waiting = this.cutsByNode.get(id)
    if (waiting === undefined) return

    const due = waiting.filter(({ dueAt }) => dueAt <= operations)
    if (due.length === 0) return

    const remaining = waiting.filter(({ dueAt }) => dueAt > operations)
    this.cutsByNode.set(id, remaining)
    for (const { cut } of due) cut()
  }
}
