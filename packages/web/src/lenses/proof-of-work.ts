// Shows proof of work in the playground, including selfish miners, which keep the blocks that they find secret.
//
// The lens below translates the protocol for the page: `look` turns a miner's state into what the picture draws, `read`
// labels a message, and `narrate` describes the change from one look to the next. In a `phrase` template, an array such
// as `${[id]}` is shown as highlighted member names.

import { crc32, openFrame, type NodeId } from 'synod/internal/core'
import { proofOfWorkCodec } from 'synod/internal/protocols/proof-of-work'
import type { ParticipantNode } from 'synod/internal/simulator'
import { isSelfish, proofOfWorkSubject, withheldBlocks, type SelfishState } from 'synod/internal/lab/proof-of-work'
import type { Event, Lens, Past } from '../recording/lens.ts'
import { phrase } from '../recording/phrase.ts'
import { recorder, type Record } from '../recording/recorder.ts'
import { lostBlocks, newTip, switched } from './parts/blockchain-events.ts'
import {
  chainTable,
  describePayment,
  lookAtChain,
  meaningOfExchange,
  paymentText,
  writePayment,
  type ChainLook,
} from './parts/blockchain.ts'

/** A miner's visible state. It inherits the newest `blocks`, and `decided`: the height of the last confirmed one. */
interface MinerLook extends ChainLook {
  /** The number of blocks at the end of its chain that the miner keeps secret. */
  readonly withheld: number
}

const chainLens: Lens<ParticipantNode<SelfishState>, MinerLook> = {
  title: 'Proof of work',
  picture: 'mining',
  table: chainTable('confirmed'),
  beginning: {
    phrase: phrase`No block has been found yet`,
    why: phrase`Each miner tries hashes until one is small enough. Chance decides who finds the next block.`,
    tone: 'calm',
  },
  look: ({ id, state }, members) => {
    const withheld = withheldBlocks(state, id).length
    const look = lookAtChain(state, withheld > 0 ? `hides ${withheld}` : 'mining')
    const { accounts } = state.ledger
    // Each block in the tree knows the total work of the chain that ends in it.
    const tipId = state.applied.at(-1)?.id ?? ''
    const work = Number(state.tree.entries[tipId]?.work ?? 0)

    return {
      ...look,
      // The role only chooses a style, and `asks` is the one that draws attention.
      role: withheld > 0 ? 'asks' : 'follows',
      withheld,
      perMember: { title: 'Coins owned by', values: members.map((member) => String(accounts[member]?.balance ?? 0)) },
      fields: { height: look.height, work, 'confirmed height': look.decided, withheld },
    }
  },
  read: (frame) => meaningOfExchange(proofOfWorkCodec.readMessage(openFrame(frame, crc32))),
  narrate: (id, now, before, past) => (before === undefined ? [] : chainEvents(id, now, before, past)),
  describe: (operation) => (isSelfish(operation) ? 'mine selfishly' : describePayment(operation)),
  write: writePayment,
  // The page marks a selfish miner as Byzantine. A miner becomes one through an operation in the plan.
  liars: ({ operations }) => operations.filter(({ operation }) => isSelfish(operation)).map(({ node }) => node),
}

export const record: Record = recorder(proofOfWorkSubject, chainLens)

/** Reports that a miner has switched branches, found a block, published secret blocks, or confirmed a payment. */
function chainEvents(id: NodeId, now: MinerLook, before: MinerLook, past: Past): readonly Event[] {
  const discarded = lostBlocks(now, before)
  const wasAnyConfirmed = discarded.some(({ height }) => height <= before.decided)
  const whyDiscarded = wasAnyConfirmed
    ? phrase`It had already confirmed some of them. Each confirmation makes this less likely, but never impossible.`
    : phrase`Every miner follows the chain with the most work. Discarded payments that are still valid wait for another block.`
  const events = [...switched(id, discarded, 'a chain with more work', whyDiscarded)]

  const foundBlock = newTip(id, now, before, past)
  if (foundBlock !== undefined) events.push(foundEvent(id, foundBlock, now.withheld > 0))

  // If the miner has fewer secret blocks than before, it has published them, unless it has discarded them.
  const publishedCount = discarded.length === 0 ? before.withheld - now.withheld : 0
  if (publishedCount > 0) events.push(publicationEvent(id, publishedCount))

  return [...events, ...confirmationEvents(id, now, past)]
}

function foundEvent(id: NodeId, blockText: string, isSecret: boolean): Event {
  return {
    phrase: phrase`${[id]} finds ${blockText}${isSecret ? ', and keeps it secret' : ''}`,
    why: isSecret
      ? phrase`It mines on top of its secret block, while the others still work on an older one.`
      : phrase`The others check the proof of work with a single hash.`,
    tone: isSecret ? 'asks' : 'leads',
    isKeyEvent: true,
  }
}

function publicationEvent(id: NodeId, count: number): Event {
  return {
    phrase: phrase`${[id]} publishes ${count === 1 ? 'a secret block' : `${count} secret blocks`}`,
    why: phrase`The others are catching up. It publishes enough to match or beat their chain (Eyal and Sirer, algorithm 1).`,
    tone: 'broken',
    isKeyEvent: true,
  }
}

/** Reports each confirmed payment to this miner. `past.isNew` is true once for each name, which avoids repetitions. */
function confirmationEvents(id: NodeId, { blocks, decided }: MinerLook, past: Past): readonly Event[] {
  return blocks
    .filter(({ height }) => height <= decided)
    .flatMap(({ key, payments }) =>
      payments.filter(({ from, to, sequence }) => to === id && past.isNew(`confirmed ${key} ${from} ${sequence}`)),
    )
    .map((payment) => ({
      phrase: phrase`${[id]} considers “${paymentText(payment)}” confirmed`,
      why: phrase`The block is deep enough in its chain. A chain with more work could still replace it.`,
      tone: 'calm',
      isKeyEvent: true,
    }))
}
