// Shows delegated proof of stake in the playground. Elected producers take turns to make blocks. A block is "proposed"
// once more than two thirds of them have confirmed it, and "irreversible" once as many have shown that they know this.
//
// The lens below translates the protocol for the page: `look` turns a member's state into what the picture draws,
// `read` labels a message, and `narrate` describes the change from one look to the next. In a `phrase` template, an
// array such as `${[id]}` is shown as highlighted member names.

import { crc32, openFrame, present, type NodeId } from 'synod/internal/core'
import {
  delegatedProofOfStakeCodec,
  type DelegatedProofOfStakeState,
} from 'synod/internal/protocols/delegated-proof-of-stake'
import type { ParticipantNode } from 'synod/internal/simulator'
import {
  delegatedProofOfStakeSubject,
  type DelegatedProofOfStakeSettings,
} from 'synod/internal/lab/delegated-proof-of-stake'
import type { Event, Lens, Past } from '../recording/lens.ts'
import type { Meaning } from '../recording/message.ts'
import { phrase } from '../recording/phrase.ts'
import { recorder, type Record } from '../recording/recorder.ts'
import { lostBlocks, newTip, switched } from './parts/blockchain-events.ts'
import {
  chainTable,
  describePayment,
  lookAtChain,
  meaningOfExchange,
  rivalsOf,
  writePayment,
  type ChainLook,
  type ShownBlock,
} from './parts/blockchain.ts'

/**
 * A member's visible state. It inherits the newest `blocks`, and `decided`: the height of the last irreversible one.
 */
interface ProducerLook extends ChainLook {
  /** The elected producers, in the order of their turns. */
  readonly schedule: readonly NodeId[]
  /** The producers that can no longer be elected. */
  readonly barred: readonly NodeId[]
}

/** A block in the tree, with the state of the chain that ends in it, such as its schedule and confirmations. */
type Branch = DelegatedProofOfStakeState['tree']['entries'][string]

export const title = 'Delegated proof of stake'

const producerLens: Lens<ParticipantNode<DelegatedProofOfStakeState>, ProducerLook> = {
  title,
  picture: 'producers',
  table: chainTable('irreversible'),
  beginning: {
    phrase: phrase`No block has been produced yet`,
    why: phrase`The elected producers take turns. If a producer is down, its slot stays empty.`,
    tone: 'calm',
  },
  look: lookOf,
  read: meaningOf,
  narrate: (id, now, before, past) => (before === undefined ? [] : producerEvents(id, now, before, past)),
  // A client's operation is either a vote, which has the field `favor`, or a payment.
  describe: (operation) => ('favor' in (operation as object) ? 'vote for producers' : describePayment(operation)),
  write: writePayment,
  liars: ({ settings }) => (settings as DelegatedProofOfStakeSettings).liars ?? [],
}

export const record: Record = recorder(delegatedProofOfStakeSubject, producerLens)

function lookOf({ id, state }: ParticipantNode<DelegatedProofOfStakeState>, members: readonly NodeId[]): ProducerLook {
  // The tip is the last block of the member's chain. At first it is the genesis block, whose ID is `ledger.chain`.
  const tipId = state.applied.at(-1)?.id ?? state.ledger.chain
  const branch = present(state.tree.entries[tipId], 'the tip is in the tree')
  const { schedule, barred, proposed } = branch

  const look = lookAtChain(state, schedule.includes(id) ? 'producer' : 'standby')
  const reversibleBlocks = look.blocks.filter(({ height }) => height > look.decided)

  return {
    ...look,
    schedule,
    barred,
    // The blocks of other branches. `state.open` lists all known blocks after the last irreversible one.
    rivals: rivalsOf(state, state.open),
    marks: Object.fromEntries(reversibleBlocks.map((block) => [block.key, progressText(block, branch)])),
    perMember: { title: 'Is a producer', values: members.map((member) => isProducerText(member, branch)) },
    fields: { height: look.height, proposed, irreversible: look.decided, schedule: schedule.join(', ') },
  }
}

/**
 * How far a block is on its way to becoming irreversible: `3 of 5` producers have confirmed it, or it is `proposed`.
 */
function progressText({ height }: ShownBlock, branch: Branch): string {
  const { proposed: proposedHeight, confirmations, confirmedHeights = [], schedule } = branch
  if (height <= proposedHeight) return 'proposed'

  // `confirmations[i]` lists the producers that have confirmed the block at `confirmedHeights[i]`. To keep these lists
  // short, the protocol may omit a block whose confirmers have all confirmed a later block too. The next entry then
  // stands in for it: with the heights [11, 14], blocks 12 and 13 show the count of block 14.
  const entry = confirmedHeights.findIndex((confirmedHeight) => confirmedHeight >= height)
  const confirmers = confirmations[entry] ?? []
  return `${confirmers.length} of ${schedule.length}`
}

/** Whether a member is a producer. `soon` means that it has won the vote, but has not taken over yet. */
function isProducerText(id: NodeId, { schedule, next, nominated }: Branch): string {
  if (schedule.includes(id)) return 'yes'
  return (next?.schedule ?? nominated ?? []).includes(id) ? 'soon' : 'no'
}

/** Labels a message. Those that are not about the election exchange blocks and payments, as in every blockchain. */
function meaningOf(frame: Uint8Array): Meaning {
  const message = delegatedProofOfStakeCodec.readMessage(openFrame(frame, crc32))
  if (message.type === 'rules' || message.type === 'readyRules') return { kind: 'asks', text: 'the election rules' }
  if (message.type === 'ready') return { kind: 'asks', text: `${message.readiness.producer} is ready to produce` }
  if (message.type !== 'choice') return meaningOfExchange(message)

  const { holder, producers } = message.choice
  return { kind: 'asks', text: `${holder} votes for ${producers.join(', ')}`, isOnce: true }
}

const whyLost = phrase`None of them was irreversible. Payments that are still valid wait for another block.`

/**
 * Describes a member's change. `past.isNew` is true once for each name, so news is reported only at the first member.
 */
function producerEvents(id: NodeId, now: ProducerLook, before: ProducerLook, past: Past): readonly Event[] {
  // If the member has discarded blocks, it has switched to another branch.
  const events = [...switched(id, lostBlocks(now, before), 'a better branch', whyLost)]

  const producedBlock = newTip(id, now, before, past)
  if (producedBlock !== undefined) events.push({ phrase: phrase`${[id]} produces ${producedBlock}`, tone: 'leads' })

  if (now.decided > before.decided && past.isNew(`irreversible ${now.decided}`))
    events.push({
      phrase: phrase`Block ${now.decided} is irreversible`,
      why: phrase`More than two thirds of the producers have confirmed it, and as many have shown that they know this.`,
      tone: 'calm',
    })

  const schedule = now.schedule.join(' ')
  if (schedule !== before.schedule.join(' ') && past.isNew(`schedule ${now.height} ${schedule}`))
    events.push({
      phrase: phrase`The producers are now ${now.schedule}`,
      why: phrase`A new schedule starts once the block that records the election or the misconduct is irreversible.`,
      tone: 'calm',
      isKeyEvent: true,
    })

  for (const guilty of now.barred)
    if (past.isNew(`barred ${guilty}`))
      events.push({
        phrase: phrase`${[guilty]} can no longer be elected`,
        why: phrase`It signed two blocks for one slot, and a later block contains the evidence.`,
        tone: 'broken',
        isKeyEvent: true,
      })

  return events
}
