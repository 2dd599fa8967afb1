import { Writer } from '../../core/index.ts'
import { noteOperation, writeOperation, type MachineContext } from '../../machine/index.ts'
import type { MemberHost } from '../member-calls.ts'

const nothing = (): void => undefined
/** The note shares the outcome of its entry, which the other operations report. */
const context: MachineContext = { applied: nothing, readable: nothing, failed: nothing }

/** Makes each log entry of this member begin with a time and a seed. */
export function sendInputs(host: MemberHost): void {
  const out = new Writer(128)
  host.member.proposals.preface = () => {
    out.reset()
    writeOperation(noteOperation({ type: 'inputs', time: host.wallClock(), seed: host.seed() }), out)
    return { operation: out.control.subarray(0, out.length), context }
  }
}
