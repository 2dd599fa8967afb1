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
    const end = arrives === undefined ? ', and has not arrived' : arrives === sent ? '' : ` to ${arrives}`
    return `step ${sent}${end}`
  }
  const end = arrives === undefined ? ' ms, lost' : ` to ${grouped(arrives, 1)} ms`
  return `${grouped(sent, 1)}${end}${isMissed ? ', but the receiver is down' : ''}`
}
