import type { Ballot, Message } from 'synod/internal/protocols/multi-paxos'
import type { Meaning } from '../../recording/message.ts'
import { contentText } from '../parts/store-text.ts'

// Labels the ballots, values and messages of Multi-Paxos for the playground.

type Proposal = Extract<Message, { readonly type: 'accept' }>['proposals'][number]

/** The label of a slot that holds no command. */
export const noOp = 'no-op'

export function ballotText({ round, id }: Ballot): string {
  return `${round}.${id}`
}

/** Labels a slot's value. The no-op in slot 1 carries the initial membership, but is not shown as a change. */
export function valueText({ slot, value }: Proposal): string {
  return slot === 1 && value.command === undefined ? noOp : contentText(value, noOp)
}

/**
 * Labels a message. `fields` is what the student sees when inspecting it. `kind` chooses its style: `asks` is for the
 * messages of an election, `gives` for those that carry or acknowledge values, and `beat` for heartbeats.
 */
export function meaningOf(message: Message): Meaning {
  switch (message.type) {
    // A canvass is like Raft's Pre-Vote, and `support` is its response.
    case 'canvass':
      return { kind: 'asks', text: `would you promise round ${message.round}?`, fields: { round: message.round } }
    case 'support':
      return { kind: 'asks', text: message.granted ? 'yes' : 'no', isResponse: true, isRefusal: !message.granted }
    case 'prepare': {
      const ballot = ballotText(message.ballot)
      return { kind: 'asks', text: `prepare ${ballot}`, fields: { ballot, 'first slot': message.from } }
    }
    case 'promise': {
      const values = message.accepted.map(valueText).join(', ')
      const accepted = message.accepted
        .map((each) => `slot ${each.slot}: ${valueText(each)} in ballot ${ballotText(each.ballot)}`)
        .join(', ')
      const text = values === '' ? 'promise' : `promise, had ${values}`
      return { kind: 'asks', text, isResponse: true, fields: { ballot: ballotText(message.ballot), accepted } }
    }
    case 'refused':
      return {
        kind: 'asks',
        text: `refused: promised ${ballotText(message.promised)}`,
        isResponse: true,
        isRefusal: true,
      }
    case 'accept': {
      const values = message.proposals.map(valueText).join(', ')
      const slots = message.proposals.map(({ slot }) => slot).join(', ')
      const fields = { ballot: ballotText(message.ballot), slots, values }
      // An accept without proposals is the leader's heartbeat.
      return values === '' ? { kind: 'beat', text: '', fields } : { kind: 'gives', text: `accept ${values}`, fields }
    }
    case 'accepted': {
      const slots = message.slots.join(', ')
      const text = `accepted ${message.slots.length > 1 ? 'slots' : 'slot'} ${slots}`
      const fields = { ballot: ballotText(message.ballot), slots }
      // Without slots, this is the response to a heartbeat.
      return { kind: slots === '' ? 'beat' : 'gives', text, isResponse: true, fields }
    }
    case 'chosen':
      return {
        kind: 'gives',
        text: `chosen: ${message.values.map(({ value }) => contentText(value, noOp)).join(', ')}`,
      }
    case 'handOver':
    case 'learn':
    case 'installSnapshot':
    case 'askPromise':
    case 'tellPromise':
      return { kind: 'other', text: message.type }
  }
}
