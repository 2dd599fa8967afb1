// Shows proof of stake in the playground. Its lens (recording/lens.ts) turns a validator's chain into what the picture
// draws, labels the messages, and describes new blocks, slashing and finality.

import { crc32, openFrame, present, type NodeId } from 'synod/internal/core'
import { proofOfStakeCodec, type ProofOfStakeState } from 'synod/internal/protocols/proof-of-stake'
import type { ParticipantNode } from 'synod/internal/simulator'
import { proofOfStakeSubject, type ProofOfStakeSettings } from 'synod/internal/lab/proof-of-stake'
import type { Event, Lens, Past } from '../recording/lens.ts'
import type { Meaning } from '../recording/message.ts'
import { phrase } from '../recording/phrase.ts'
import { recorder, type Record } from '../recording/recorder.ts'
import {
  chainTable,
  describePayment,
  keyOf,
  lookAtChain,
  lostBlocks,
  meaningOfExchange,
  nameOf,
  newTip,
  rivalsOf,
  switched,
  writePayment,
  type ChainLook,
} from './parts/blockchain.ts'

interface StakeLook extends ChainLook {
  /** The validators against which the newest blocks contain evidence. */
  readonly slashed: readonly NodeId[]
}

/** A block in the tree, with the state of the chain that ends in it, such as its stakes and checkpoints. */
type Branch = ProofOfStakeState['tree']['entries'][string]

/** The number of blocks that are searched for evidence. Several blocks may arrive at once. */
const searchedBlocks = 20
/** A stake of billions must fit in a table cell on a phone. */
const coins = new Intl.NumberFormat('en', { notation: 'compact' })

const stakeLens: Lens<ParticipantNode<ProofOfStakeState>, StakeLook> = {
  title: 'Proof of stake',
  picture: 'staking',
  table: chainTable('final'),
  beginning: {
    phrase: phrase`No block has been proposed yet`,
    why: phrase`In each slot, a lottery weighted by stake picks one validator to propose a block.`,
    tone: 'calm',
  },
  look: ({ state }, members) => {
    const blocks = state.applied
      .slice(-searchedBlocks)
      .flatMap((appliedBlock) => state.tree.entries[appliedBlock.id]?.block ?? [])
    // The evidence is a proof, which is a pair of conflicting votes, or an equivocation: two blocks for one slot.
    const slashed = blocks.flatMap(({ proofs, equivocations }) =>
      proofs.map(([{ validator }]) => validator).concat(equivocations.map(({ producer }) => producer)),
    )

    const branch = present(state.tree.entries[blocks.at(-1)?.id ?? state.ledger.chain], 'the tip is in the tree')
    const look = lookAtChain(state, 'validator')

    return {
      ...look,
      slashed,
      rivals: rivalsOf(state, state.open),
      marks: checkpointMarks(branch, state.finalized.epoch),
      perMember: {
        title: 'Coins staked by',
        values: members.map((member) => coins.format(branch.stakes[member] ?? 0)),
      },
      fields: {
        height: look.height,
        'justified epoch': Math.max(branch.justified.at(-1)?.epoch ?? 0, state.finalized.epoch),
        'finalized epoch': state.finalized.epoch,
        'final height': look.decided,
      },
    }
  },
  read: meaningOf,
  narrate: (id, now, before, past) => (before === undefined ? [] : stakeEvents(id, now, before, past)),
  describe: describePayment,
  write: writePayment,
  liars: ({ settings }) => (settings as ProofOfStakeSettings).liars ?? [],
}

export const record: Record = recorder(proofOfStakeSubject, stakeLens)

/** The validators' share of all stake, as a percentage. */
function shareOf(validators: readonly NodeId[], { stakes }: Branch): string {
  const sum = (ids: readonly NodeId[]): number => ids.reduce((total, id) => total + (stakes[id] ?? 0), 0)
  return `${Math.round((100 * sum(validators)) / Math.max(1, sum(Object.keys(stakes))))}%`
}

/** Labels each recent checkpoint with its status, or with the stake whose votes for it the branch contains. */
function checkpointMarks(branch: Branch, finalEpoch: number): { [key: string]: string } {
  const marks: { [key: string]: string } = {}
  for (const { epoch, root } of branch.checkpoints) {
    const voters = branch.votes.filter(({ target }) => target.epoch === epoch).map(({ validator }) => validator)
    if (epoch > finalEpoch) marks[keyOf(root)] = `votes ${shareOf(voters, branch)}`
  }

  for (const { epoch, root } of branch.justified) if (epoch > finalEpoch) marks[keyOf(root)] = 'justified'
  return marks
}

function meaningOf(frame: Uint8Array): Meaning {
  const message = proofOfStakeCodec.readMessage(openFrame(frame, crc32))
  if (message.type !== 'vote') return meaningOfExchange(message)

  const { validator, source, target, head } = message.vote
  return {
    kind: 'asks',
    text: `${validator}’s vote, epoch ${target.epoch}`,
    isResponse: true,
    fields: { validator, 'source epoch': source.epoch, 'target epoch': target.epoch, head: nameOf(head) },
  }
}

const whyLost = phrase`Only blocks that are not final can be discarded. Payments that are still valid wait for another block.`

function stakeEvents(id: NodeId, now: StakeLook, before: StakeLook, past: Past): readonly Event[] {
  const events = [...switched(id, lostBlocks(now, before), 'a branch with more votes', whyLost)]

  const tip = newTip(id, now, before, past)
  if (tip !== undefined) events.push({ phrase: phrase`${[id]} proposes ${tip}`, tone: 'leads' })

  for (const guilty of now.slashed)
    if (past.isNew(`slashed ${guilty}`))
      events.push({
        phrase: phrase`${[guilty]} is slashed and loses its stake`,
        why: phrase`It signed two conflicting votes, or two blocks for one slot. A later block contains the evidence.`,
        tone: 'broken',
        isKeyEvent: true,
      })

  return [...events, ...finalityEvents(id, now, before.decided, past)]
}

/**
 * Reports the blocks above the height `from` that a member has just finalized, if it is the first to do so. Also
 * reports, once in a run, that a member has finalized a different block at a height that was already final.
 */
function finalityEvents(id: NodeId, { decided, blocks }: StakeLook, from: number, past: Past): readonly Event[] {
  // `isFirst`: no member has finalized this height before. `isNew`: no member has finalized this block before.
  const newlyFinal = blocks
    .filter(({ height }) => height > from && height <= decided)
    .map(({ key, height }) => ({ height, isFirst: past.isNew(`final ${height}`), isNew: past.isNew(`final ${key}`) }))

  const conflict = newlyFinal.find(({ isFirst, isNew }) => isNew && !isFirst)
  if (conflict !== undefined && past.isNew('conflict'))
    return [
      {
        phrase: phrase`${[id]} finalizes a different block ${conflict.height}`,
        why: phrase`Two conflicting blocks are final. This takes an inactivity leak, or a third of the stake breaking the rules.`,
        tone: 'broken',
        isKeyEvent: true,
      },
    ]

  if (!newlyFinal.some(({ isFirst }) => isFirst)) return []
  return [
    {
      phrase: phrase`${[id]} finalizes block ${decided}`,
      why: phrase`Two thirds of the stake have voted for this checkpoint, and then for a later one that builds on it.`,
      tone: 'calm',
      isKeyEvent: true,
    },
  ]
}
