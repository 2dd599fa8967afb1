import type { NodeId } from '../../core/index.ts'
import type { Incoming } from '../../protocols/lock-step/index.ts'
import type { LockStepModel, Sent } from './model-spec.ts'

// The texts with which the model checker describes the steps of a synchronous broadcast algorithm in a counterexample.

type Describes<Message> = Pick<LockStepModel<unknown, Message, unknown>, 'describeMessage'>

export function describeTraitors(traitors: readonly NodeId[]): string {
  return traitors.length === 0 ? 'no traitor' : `traitors: ${traitors.join(', ')}`
}

/** Lists the receivers of each distinct message together, as in "a sends attack to b, c". */
export function describeSends<Message>(
  { describeMessage }: Describes<Message>,
  sent: readonly Sent<Message>[],
): string {
  if (sent.length === 0) return 'no honest node sends anything'

  const receivers = new Map<string, NodeId[]>()
  for (const { from, to, message } of sent) {
    const text = `${from} sends ${describeMessage(message)}`
    receivers.set(text, [...(receivers.get(text) ?? []), to])
  }
  return [...receivers].map(([text, to]) => `${text} to ${to.join(', ')}`).join('; ')
}

/** Lists what one node receives in a round, and what misses the round: "attack; too late comes retreat". */
export function describeDelivery<Message>(
  { describeMessage }: Describes<Message>,
  received: readonly Incoming<Message>[],
  tooLate: readonly Incoming<Message>[],
): string {
  const texts = (messages: readonly Incoming<Message>[]): string =>
    messages.length === 0 ? 'nothing' : messages.map(({ message }) => describeMessage(message)).join(', ')
  return texts(received) + (tooLate.length === 0 ? '' : `; too late comes ${texts(tooLate)}`)
}
