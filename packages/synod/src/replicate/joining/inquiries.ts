/**
 * Carries the questions and answers of `join: 'auto'` over the peer port of a real process.
 *
 * @module
 */
import { isInstance, present } from '../../core/index.ts'
import { addressIn } from '../../member/index.ts'
import type { PeerSecurity } from '../../runtime/index.ts'
import type { AnswerInquiry } from '../../runtime/transport/context.ts'
import { inquire } from '../../runtime/transport/introduction.ts'
import { defaultLimits } from '../../runtime/transport/limits.ts'
import { decodeAnswer, decodeQuestion, encodeAnswer, encodeQuestion, type Answer, type Question } from './messages.ts'

/** Rejects with an error that says why there was no answer. Aborting the signal closes the connection. */
export async function askPeer(
  url: string,
  question: Question,
  { tls, signal }: { readonly tls: PeerSecurity | undefined; readonly signal: AbortSignal | undefined },
): Promise<Answer> {
  const address = present(addressIn(url), 'the listed addresses were checked')
  const inquiry = { body: encodeQuestion(question), signal }

  const response = await inquire(address, defaultLimits.connectTimeout, tls, inquiry)
  if (isInstance(response, Uint8Array)) return decodeAnswer(response)
  throw new Error(
    "it runs the etcd-compatible server, which does not support `join: 'auto'`, or a release before 0.5.0",
  )
}

/** Turns a function that answers questions into the transport's callback. */
export function answering(answerTo: (question: Question) => Answer | undefined): AnswerInquiry {
  return (body) => {
    const answer = answerTo(decodeQuestion(body))
    return answer && encodeAnswer(answer)
  }
}
