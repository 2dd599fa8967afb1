import { encodeUtf8, sha256 } from '../../core/index.ts'
import type { ReplicatedMachine } from '../../machine/index.ts'
import type { JobOperation } from './job.ts'

// With `execution: 'leader'`, the log carries runs: the writes of commands that the leader has executed. Each run leaves
// a unique number on the state, its _stamp_, and names the stamp that it expects to find there. A run that finds another
// stamp is _void_, and has no effect.

/** Whether an operation that has just been applied has had no effect. `state` is the state right after it. */
export function isVoidAfterApplying(operation: JobOperation, state: ReplicatedMachine['state']): boolean {
  // A repeat asks for the stored outcome of a call. If the call is new to the state, there is no such outcome.
  if (operation.type === 'repeat') return state.isNew(operation.command)

  // A run leaves its stamp on the state, unless it has found the wrong stamp there or its writes have failed.
  return state.stamp !== operation.stamp
}

/**
 * Returns a random number between 2⁵² and 2⁵² + 2⁵¹, from which an executor's stamps count up.
 *
 * A state that no run has stamped uses its count of commands as its stamp, and these numbers are larger than any such
 * count. They also leave 2⁵¹ safe integers above them, which would take a process centuries to use up.
 */
export function firstStampFrom(seed: string): number {
  // 13 hexadecimal digits are 52 bits.
  const random52Bits = Number.parseInt(sha256(encodeUtf8(seed)).slice(0, 13), 16)
  return 2 ** 52 + Math.floor(random52Bits / 2)
}
