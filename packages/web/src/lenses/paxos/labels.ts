import type { Ballot, Message } from 'synod/internal/protocols/paxos'
import type { Meaning } from '../../recording/message.ts'
import { valueText } from '../parts/json-text.ts'

// Labels the ballots and messages of single-decree Paxos for the playground.

/** Names a ballot as `ROUND.PROPOSER`. Returns '' if there is none, for which the protocol also uses round 0. */
export function ballotText(ballot: Ballot | undefined): string {
  return ballot === undefined || ballot.round === 0 ? '' : `${ballot.round}.${ballot.id}`
}

/**
 * Labels a message with a `text`. `kind` chooses its style: `asks` for a request for support and its responses, and
 * `gives` for the messages that carry or acknowledge a proposal. `value` chooses its color, and `fields` are the
 * details that the student can inspect.
 */
export function meaningOf(message: Message): Meaning {
  // A wish passes a client's input on. It is the only message without a ballot.
  if (message.type === 'wish')
    return { kind: 'client', text: valueText(message.value), value: valueText(message.value) }

  const ballot = ballotText(message.ballot)
  switch (message.type) {
    case 'prepare':
      return { kind: 'asks', text: `prepare ${ballot}`, fields: { ballot } }
    case 'promise': {
      const accepted = valueText(message.accepted?.value)
      const fields = { ballot, acceptedIn: ballotText(message.accepted?.ballot), accepted }
      return {
        kind: 'asks',
        text: accepted === '' ? 'promise' : `promise, had ${accepted}`,
        value: accepted,
        isResponse: true,
        fields,
      }
    }
    case 'refused': {
      const fields = { ballot, promised: ballotText(message.promised) }
      return { kind: 'asks', text: `refuse ${ballot}`, isResponse: true, isRefusal: true, fields }
    }
    case 'accept':
    case 'accepted':
    case 'chosen': {
      const { type } = message
      const value = valueText(message.value)
      return {
        kind: 'gives',
        text: `${type} ${value}`,
        value,
        isResponse: type === 'accepted',
        fields: { ballot, value },
      }
    }
  }
}

/** Names a message without the terms of Paxos. */
export function plainMeaningOf(message: Message): Meaning {
  const meaning = meaningOf(message)
  const { value = '' } = meaning
  const texts = {
    wish: `input ${value}`,
    prepare: 'may I propose?',
    promise: 'yes',
    refused: 'no',
    accept: `vote for ${value}`,
    accepted: `voted ${value}`,
    chosen: `${value} won`,
  }
  return { ...meaning, text: texts[message.type] }
}
