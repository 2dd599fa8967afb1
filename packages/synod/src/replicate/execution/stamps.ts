import { encodeUtf8, sha256 } from '../../core/index.ts'
import type { ReplicatedMachine } from '../../machine/index.ts'
import type { JobOperation } from './job.ts'

// With `execution: 'leader'`, only the leader executes commands, and the log carries each command's writes as a _run_.
// Those writes are right only for the state from which they were computed. So each run leaves a unique number on the
// state, its _stamp_, and names the stamp that it expects to find there. A run that finds another stamp is _void_, and
// has no effect.
//
// For example, a leader computes run 8 on top of run 7, but run 7 is never committed. Run 8 then finds the stamp 6
// instead of 7, and is void.

/** Whether an operation that has just been applied has had no effect. `state` is the state right after it. */
export function isVoidAfterApplying(operation: JobOperation, state: ReplicatedMachine['state']): boolean {
  // The leader sends a `repeat` instead of a run for a call that it believes has run before, to get the stored outcome.
  // If the call is new to the state after all, there is no such outcome.
  if (operation.type === 'repeat') return state.isNew(operation.command)

  // A run leaves its stamp on the state, unless it has found the wrong stamp there or its writes have failed.
  return state.stamp !== operation.stamp
}

/**
 * Returns a random number between 2⁵² and 2⁵² + 2⁵¹, from which the stamps of one process count up.
 *
 * A state that no run has stamped uses its count of commands as its stamp, and these numbers are larger than any such
 * count. They also leave 2⁵¹ safe integers above them, which would take a process centuries to use up.
 */
export function firstStampFrom(seed: string): number {
  // 13 hexadecimal digits are 52 bits.
  const random52Bits = Number.parseInt(sha256(encodeUtf8(seed)).slice(0, 13), 16)
  return 2 ** 52 + Math.floor(random52Bits / 2)
}
