import { grouped } from 'synod/internal/simulator'
import type { Message } from '../recording/message.ts'
import type { Recorded } from '../recording/recording.ts'

/** `1 250 ms`, or `step 12`. */
export function momentText({ unit }: Pick<Recorded, 'unit'>, at: number): string {
  return unit === 'ms' ? `${grouped(at)} ms` : `step ${Math.floor(at)}`
}

/** Says when a message was in flight, and whether it arrived. */
export function transitText({ unit }: Pick<Recorded, 'unit'>, { sent, arrives, isMissed }: Message): string {
  if (unit === 'step') {
    if (arrives === undefined) return `step ${sent}, and has not arrived`
    return arrives === sent ? `step ${sent}` : `step ${sent} to ${arrives}`
  }

  const end = arrives === undefined ? ' ms, lost' : ` to ${grouped(arrives, 1)} ms`
  return `${grouped(sent, 1)}${end}${isMissed ? ', but the receiver is down' : ''}`
}
