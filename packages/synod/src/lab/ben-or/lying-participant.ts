import { overlay } from '../../core/index.ts'
import type { BenOrEnvironment, Message } from '../../protocols/ben-or/index.ts'

/**
 * The environment of a Byzantine participant. It replaces each vote, for each receiver, by another one or by nothing,
 * at random. Messages to itself and its records stay honest, so that it keeps following the protocol.
 */
export function byzantineEnvironment(env: BenOrEnvironment): BenOrEnvironment {
  const tamper = (to: string, message: Message, send: (said: Message) => void): void => {
    if (to === env.self || message.type === 'missing') return send(message)
    const [zero, one, nothing] = [0, 1, 2]
    const lie = env.choose(message.type === 'report' ? 3 : 4)
    if (lie === nothing) return undefined
    if (message.type === 'decided') return send({ ...message, value: lie === zero ? 0 : 1, round: 1 + env.choose(1000) })
    send({ ...message, value: lie === zero ? 0 : lie === one ? 1 : '?' })
  }
  return overlay(env, {
    send: (to, message) => tamper(to, message, (said) => env.send(to, said)),
    sendAhead: (to, message) => tamper(to, message, (said) => env.sendAhead(to, said)),
  } satisfies Partial<typeof env>)
}
