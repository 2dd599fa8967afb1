/**
 * Carries the questions and answers of `join: 'auto'` over the simulated links, in their real encoding.
 *
 * @module
 */
import { answering } from '../../../../packages/synod/src/replicate/joining/inquiries.ts'
import {
  decodeAnswer,
  encodeQuestion,
  type Answer,
  type Question,
} from '../../../../packages/synod/src/replicate/joining/messages.ts'
import type { Process, Surroundings } from './surroundings.ts'
import { nameAt } from './urls.ts'

const timeoutMs = 600
/** One message in this many is held up for a long time, so that decisions rest on stale answers. */
const messagesPerLateOne = 12
const latenessMsMax = 400

export async function ask(deployment: Surroundings, asker: Process, url: string, question: Question): Promise<Answer> {
  return new Promise((resolve, reject) => {
    asker.startTimer(timeoutMs, () => reject(new Error('timed out')))

    const peer = deployment.listenerAt(nameAt(url))
    if (peer === undefined) return reject(new Error('connection refused'))

    carry(deployment, asker, peer, () => {
      const body = answering((decoded) => peer.answer(decoded))(encodeQuestion(question))
      carry(deployment, peer, asker, () => {
        if (body === undefined) reject(new Error('it is starting'))
        else resolve(decodeAnswer(body))
      })
    })
  })
}

/** Calls `arrive` when a message has reached `to`, unless a fault of the link loses it. */
function carry(deployment: Surroundings, from: Process, to: Process, arrive: () => void): void {
  const link = deployment.world.link(`${from.computer.id}>${to.computer.id}`)
  const isLost = link.isCut || (link.isImpaired && deployment.choose(3) === 0)
  if (isLost) return

  const lateness = deployment.choose(messagesPerLateOne) === 0 ? deployment.choose(latenessMsMax) : 0
  to.startTimer(link.latency() + lateness, () => {
    const remainingPause = deployment.world.node(to.computer.id).busyUntil - deployment.now
    to.startTimer(Math.max(0, remainingPause), arrive)
  })
}
