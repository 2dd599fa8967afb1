import type { Message, Request } from 'synod/internal/protocols/pbft'
import type { Meaning } from '../../recording/message.ts'
import { commandText } from '../parts/store-text.ts'

// Labels PBFT's requests and messages for the playground, in the terms of Castro and Liskov's paper.

export type Phase = 'request' | 'pre-prepare' | 'prepare' | 'commit' | 'view-change' | 'new-view'

/** A message of the paper. A view-change or new-view message can carry any number of proposals. */
export interface Statement {
  readonly phase: Exclude<Phase, 'request'>
  readonly view: number
  readonly proposals: readonly { readonly sequence: number; readonly digest: string }[]
}

/** A message's label. Replicas bundle their messages, so one message on the network can hold several statements. */
export interface PbftMeaning extends Meaning {
  readonly statements?: readonly Statement[]
}

/** The label of a request with which a replica announces its address. */
const addressText = 'address'
/** The label of the paper's null request. */
const nullText = 'no-op'
/** The label of a command that the store cannot read. Only a faulty replica signs one. */
const junkText = 'junk'

/** Labels a request. Undefined stands for the null request. */
export function requestText(request: Request | undefined): string {
  if (request === undefined) return nullText
  if (request.content === 'contact') return addressText
  return commandText(request.command) || junkText
}

/** A message that supports one request for one sequence number in one view. */
export type Vote = Extract<Message, { readonly type: 'prePrepare' | 'prepare' | 'commit' }>

function voteMeaning(phase: Statement['phase'], { view, sequence, digest }: Vote): PbftMeaning {
  return {
    kind: phase === 'prepare' ? 'asks' : 'gives',
    text: `${phase} ${sequence}${view === 0 ? '' : ` in view ${view}`}`,
    fields: { 'view (v)': view, 'sequence number (n)': sequence, 'digest (d)': digest.slice(0, 8) },
    statements: [{ phase, view, proposals: [{ sequence, digest }] }],
  }
}

/** Labels a message. `kind` chooses its style, and `fields` is what the student sees when inspecting it. */
export function meaningOf(message: Message): PbftMeaning {
  switch (message.type) {
    case 'bundle': {
      // A bundle lists the labels of all its messages, and is drawn in the style of the last one.
      const all = message.messages.map(meaningOf)
      const last = all.at(-1) ?? { kind: 'other' }
      const statements = all.flatMap((each) => each.statements ?? [])
      return { ...last, text: all.map(({ text }) => text).join(', '), statements }
    }
    case 'request':
      return { kind: 'client', text: requestText(message) }
    case 'prePrepare':
      // `about` is a hidden tag, from which events.ts later reads these three fields.
      return { ...voteMeaning('pre-prepare', message), about: `${message.view} ${message.sequence} ${message.digest}` }
    case 'prepare':
    case 'commit':
      return voteMeaning(message.type, message)
    case 'viewChange':
      return {
        kind: 'asks',
        text: `view change to ${message.view}`,
        fields: { 'view (v + 1)': message.view, 'prepare certificates (P)': message.prepared.length },
        statements: [{ phase: 'view-change', view: message.view, proposals: message.prepared }],
      }
    case 'newView':
      return {
        kind: 'gives',
        text: `new view ${message.view}`,
        fields: {
          'view (v + 1)': message.view,
          'view changes (V)': message.viewChanges.map(({ signer }) => signer).join(', '),
          'pre-prepares (O)': message.prePrepares.length,
        },
        statements: [{ phase: 'new-view', view: message.view, proposals: message.prePrepares }],
      }
    // Checkpoints, reads and retransmission are not part of the three phases.
    case 'checkpoint':
    case 'status':
    case 'stabilized':
    case 'fetch':
    case 'fetchRequest':
    case 'entries':
    case 'askCommitted':
    case 'tellCommitted':
    case 'vouch':
    case 'offer':
      return { kind: 'other', text: message.type, isResponse: true }
  }
}
