// A simulated run measures time in milliseconds, and a path that the model checker has found measures it in steps.
// `unit` says which. `grouped` formats a number with its digits in groups of three, and optionally with decimals.

import { grouped } from 'synod/internal/simulator'
import type { Message } from '../recording/message.ts'
import type { Recorded } from '../recording/recording.ts'

/** `1 250 ms`, or `step 12`. */
export function momentText({ unit }: Pick<Recorded, 'unit'>, at: number): string {
  return unit === 'ms' ? `${grouped(at)} ms` : `step ${Math.floor(at)}`
}

/** Says when a message was in flight, and whether it arrived. */
export function transitText({ unit }: Pick<Recorded, 'unit'>, message: Message): string {
  return unit === 'step' ? transitInSteps(message) : transitInMilliseconds(message)
}

function transitInSteps({ sent, arrives }: Message): string {
  if (arrives === undefined) return `step ${sent}, and has not arrived`
  return arrives === sent ? `step ${sent}` : `step ${sent} to ${arrives}`
}

/** For example, `12.5 to 14.1 ms` or `12.5 ms, lost`. */
function transitInMilliseconds({ sent, arrives, isMissed }: Message): string {
  const end = arrives === undefined ? ' ms, lost' : ` to ${grouped(arrives, 1)} ms`
  return `${grouped(sent, 1)}${end}${isMissed ? ', but the receiver is down' : ''}`
}
