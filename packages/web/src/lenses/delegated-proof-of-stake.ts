// Shows delegated proof of stake in the playground. Its lens (recording/lens.ts) turns a member's chain into what the
// picture draws, labels the messages, and describes new blocks, irreversible blocks and changes of the producers.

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
import {
  chainTable,
  describePayment,
  lookAtChain,
  lostBlocks,
  meaningOfExchange,
  newTip,
  rivalsOf,
  switched,
  writePayment,
  type ChainLook,
  type ShownBlock,
} from './parts/blockchain.ts'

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
  look: ({ id, state }, members) => {
    const branch = present(state.tree.entries[state.applied.at(-1)?.id ?? state.ledger.chain], 'the tip is in the tree')
    const { schedule, barred, proposed } = branch
    const look = lookAtChain(state, schedule.includes(id) ? 'producer' : 'standby')
    const reversible = look.blocks.filter(({ height }) => height > look.decided)

    return {
      ...look,
      schedule,
      barred,
      rivals: rivalsOf(state, state.open),
      marks: Object.fromEntries(reversible.map((block) => [block.key, markOf(block, branch)])),
      perMember: { title: 'Is a producer', values: members.map((member) => seatOf(member, branch)) },
      fields: { height: look.height, proposed, irreversible: look.decided, schedule: schedule.join(', ') },
    }
  },
  read: meaningOf,
  narrate: (id, now, before, past) => (before === undefined ? [] : producerEvents(id, now, before, past)),
  describe: (operation) => ('favor' in (operation as object) ? 'vote for producers' : describePayment(operation)),
  write: writePayment,
  liars: ({ settings }) => (settings as DelegatedProofOfStakeSettings).liars ?? [],
}

export const record: Record = recorder(delegatedProofOfStakeSubject, producerLens)

/**
 * How far a block is on its way to becoming irreversible: `3 of 5` producers have confirmed it, or it is `proposed`,
 * which means that more than two thirds have. The branch's `proposed` is the height of the latest such block.
 */
function markOf({ height }: ShownBlock, { proposed, confirmations, confirmedHeights = [], schedule }: Branch): string {
  if (height <= proposed) return 'proposed'

  // A block has no tally of its own if a later one has all of its confirmations.
  const confirmed = confirmations[confirmedHeights.findIndex((confirmedHeight) => confirmedHeight >= height)] ?? []
  return `${confirmed.length} of ${schedule.length}`
}

/** Whether a member is a producer. `soon` means that it is only in the schedule that has not started yet. */
function seatOf(id: NodeId, { schedule, next }: Branch): string {
  if (schedule.includes(id)) return 'yes'
  return next?.schedule.includes(id) === true ? 'soon' : 'no'
}

function meaningOf(frame: Uint8Array): Meaning {
  const message = delegatedProofOfStakeCodec.readMessage(openFrame(frame, crc32))
  if (message.type === 'rules') return { kind: 'asks', text: 'the election rules' }
  if (message.type !== 'choice') return meaningOfExchange(message)

  const { holder, producers } = message.choice
  return { kind: 'asks', text: `${holder} votes for ${producers.join(', ')}`, isOnce: true }
}

const whyLost = phrase`None of them was irreversible. Payments that are still valid wait for another block.`

function producerEvents(id: NodeId, now: ProducerLook, before: ProducerLook, past: Past): readonly Event[] {
  const events = [...switched(id, lostBlocks(now, before), 'a better branch', whyLost)]

  const tip = newTip(id, now, before, past)
  if (tip !== undefined) events.push({ phrase: phrase`${[id]} produces ${tip}`, tone: 'leads' })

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
