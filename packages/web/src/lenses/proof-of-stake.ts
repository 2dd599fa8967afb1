// Shows proof of stake in the playground. Time is divided into epochs, and each epoch has one block as its checkpoint.
// The validators' votes first make a checkpoint justified, and then final. A validator that cheats is slashed.
//
// The lens below translates the protocol for the page: `look` turns a validator's state into what the picture draws,
// `read` labels a message, and `narrate` describes the change from one look to the next. In a `phrase` template, an
// array such as `${[id]}` is shown as highlighted member names.

import { crc32, openFrame } from 'synod/internal/core'
import { proofOfStakeCodec, type ProofOfStakeState } from 'synod/internal/protocols/proof-of-stake'
import type { ParticipantNode } from 'synod/internal/simulator'
import { proofOfStakeSubject, type ProofOfStakeSettings } from 'synod/internal/lab/proof-of-stake'
import type { Lens } from '../recording/lens.ts'
import type { Meaning } from '../recording/message.ts'
import { phrase } from '../recording/phrase.ts'
import { recorder, type Record } from '../recording/recorder.ts'
import { chainTable, describePayment, meaningOfExchange, nameOf, writePayment } from './parts/blockchain.ts'
import { stakeEvents } from './proof-of-stake/events.ts'
import { lookOf, type StakeLook } from './proof-of-stake/look.ts'

const stakeLens: Lens<ParticipantNode<ProofOfStakeState>, StakeLook> = {
  title: 'Proof of stake',
  picture: 'staking',
  // The legend labels each block as "final" or "not final yet".
  table: chainTable('final'),
  beginning: {
    phrase: phrase`No block has been proposed yet`,
    why: phrase`In each slot, a lottery weighted by stake picks one validator to propose a block.`,
    tone: 'calm',
  },
  look: lookOf,
  read: meaningOf,
  // `now` and `before` are looks, and `past` is the run so far. A validator's first look has no change to describe.
  narrate: (id, now, before, past) => (before === undefined ? [] : stakeEvents(id, now, before, past)),
  // A client's operation is a payment.
  describe: describePayment,
  write: writePayment,
  liars: ({ settings }) => (settings as ProofOfStakeSettings).liars ?? [],
}

export const record: Record = recorder(proofOfStakeSubject, stakeLens)

/** Labels a message. Those that are not votes exchange blocks and payments, as in every blockchain. */
function meaningOf(frame: Uint8Array): Meaning {
  const message = proofOfStakeCodec.readMessage(openFrame(frame, crc32))
  if (message.type !== 'vote') return meaningOfExchange(message)

  // A vote links two checkpoints, from `source` to `target`, and names the `head` of the validator's chain.
  const { validator, source, target, head } = message.vote
  return {
    // It is drawn like a vote in an election, which is a response to a message that asks for support.
    kind: 'asks',
    text: `${validator}’s vote, epoch ${target.epoch}`,
    isResponse: true,
    fields: { validator, 'source epoch': source.epoch, 'target epoch': target.epoch, head: nameOf(head) },
  }
}
