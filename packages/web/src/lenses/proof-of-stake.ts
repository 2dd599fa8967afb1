// Shows proof of stake in the playground. Time is divided into epochs, and each epoch has one block as its checkpoint.
// The validators' votes first make a checkpoint justified, and then final. A validator that cheats is slashed.
//
// The lens below translates the protocol for the page: `look` turns a validator's state into what the picture draws,
// `read` labels a message, and `narrate` describes the change from one look to the next. In a `phrase` template, an
// array such as `${[id]}` is shown as highlighted member names.

import { crc32, openFrame, present, type NodeId } from 'synod/internal/core'
import { proofOfStakeCodec, type ProofOfStakeState } from 'synod/internal/protocols/proof-of-stake'
import type { ParticipantNode } from 'synod/internal/simulator'
import { proofOfStakeSubject, type ProofOfStakeSettings } from 'synod/internal/lab/proof-of-stake'
import type { Event, Lens, Past } from '../recording/lens.ts'
import type { Meaning } from '../recording/message.ts'
import { phrase } from '../recording/phrase.ts'
import { recorder, type Record } from '../recording/recorder.ts'
import { lostBlocks, newTip, switched } from './parts/blockchain-events.ts'
import {
  chainTable,
  describePayment,
  keyOf,
  lookAtChain,
  meaningOfExchange,
  nameOf,
  rivalsOf,
  writePayment,
  type ChainLook,
} from './parts/blockchain.ts'

/** A validator's visible state. It inherits the newest `blocks`, and `decided`: the height of the last final one. */
interface StakeLook extends ChainLook {
  /** The validators against which the newest blocks contain evidence. */
  readonly slashed: readonly NodeId[]
}

/** A block in the tree, with the state of the chain that ends in it, such as its stakes and checkpoints. */
type Entry = ProofOfStakeState['tree']['entries'][string]

/** This many of the newest blocks are searched for evidence, and not just one, because several may arrive at once. */
const searchedBlocks = 20
/** Writes a stake as `2.5B`, because even billions must fit in a table cell on a phone. */
const compactFormat = new Intl.NumberFormat('en', { notation: 'compact' })

const stakeLens: Lens<ParticipantNode<ProofOfStakeState>, StakeLook> = {
  title: 'Proof of stake',
  picture: 'staking',
  table: chainTable('final'),
  beginning: {
    phrase: phrase`No block has been proposed yet`,
    why: phrase`In each slot, a lottery weighted by stake picks one validator to propose a block.`,
    tone: 'calm',
  },
  look: lookOf,
  read: meaningOf,
  narrate: (id, now, before, past) => (before === undefined ? [] : stakeEvents(id, now, before, past)),
  describe: describePayment,
  write: writePayment,
  liars: ({ settings }) => (settings as ProofOfStakeSettings).liars ?? [],
}

export const record: Record = recorder(proofOfStakeSubject, stakeLens)

function lookOf({ state }: ParticipantNode<ProofOfStakeState>, members: readonly NodeId[]): StakeLook {
  // `applied` lists the IDs of the blocks in the validator's chain, and `tree` holds all blocks that it knows.
  const newestBlocks = state.applied.slice(-searchedBlocks).flatMap(({ id }) => state.tree.entries[id]?.block ?? [])

  // The tip is the last block of the chain. At first it is the genesis block, whose ID is `ledger.chain`.
  const tipId = newestBlocks.at(-1)?.id ?? state.ledger.chain
  const tip = present(state.tree.entries[tipId], 'the tip is in the tree')
  const look = lookAtChain(state, 'validator')

  return {
    ...look,
    slashed: newestBlocks.flatMap(accusedIn),
    // The blocks of other branches. `state.open` lists all known blocks after the last final one.
    rivals: rivalsOf(state, state.open),
    marks: checkpointMarks(tip, state.finalized.epoch),
    perMember: {
      title: 'Coins staked by',
      values: members.map((member) => compactFormat.format(tip.stakes[member] ?? 0)),
    },
    fields: {
      height: look.height,
      // A final checkpoint is also justified.
      'justified epoch': Math.max(tip.justified.at(-1)?.epoch ?? 0, state.finalized.epoch),
      'finalized epoch': state.finalized.epoch,
      'final height': look.decided,
    },
  }
}

/** The validators against which a block contains evidence. */
function accusedIn({ proofs, equivocations }: Entry['block']): NodeId[] {
  // A proof is a pair of conflicting votes by one validator. An equivocation is two blocks for one slot.
  const doubleVoters = proofs.map(([firstVote]) => firstVote.validator)
  const doubleProposers = equivocations.map(({ producer }) => producer)
  return [...doubleVoters, ...doubleProposers]
}

/** The validators' share of all stake, as a percentage. */
function shareOf(validators: readonly NodeId[], { stakes }: Entry): string {
  const sum = (ids: readonly NodeId[]): number => ids.reduce((total, id) => total + (stakes[id] ?? 0), 0)
  // Avoid dividing by zero if there is no stake.
  const totalStake = Math.max(1, sum(Object.keys(stakes)))
  return `${Math.round((100 * sum(validators)) / totalStake)}%`
}

/**
 * Labels the block (`root`) of each checkpoint that is not final yet: with `justified` if it is, and otherwise with the
 * share of the stake whose votes for it are in the chain that ends at `tip`.
 */
function checkpointMarks(tip: Entry, finalEpoch: number): { [key: string]: string } {
  const marks: { [key: string]: string } = {}
  for (const { epoch, root } of tip.checkpoints) {
    const voters = tip.votes.filter(({ target }) => target.epoch === epoch).map(({ validator }) => validator)
    if (epoch > finalEpoch) marks[keyOf(root)] = `votes ${shareOf(voters, tip)}`
  }

  for (const { epoch, root } of tip.justified) if (epoch > finalEpoch) marks[keyOf(root)] = 'justified'
  return marks
}

/** Labels a message. Those that are not votes exchange blocks and payments, as in every blockchain. */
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

/** Describes a validator's change. `past.isNew` is true once in a run for each name, so news is reported only once. */
function stakeEvents(id: NodeId, now: StakeLook, before: StakeLook, past: Past): readonly Event[] {
  // If the validator has discarded blocks, it has switched to another branch.
  const events = [...switched(id, lostBlocks(now, before), 'a branch with more votes', whyLost)]

  const proposedBlock = newTip(id, now, before, past)
  if (proposedBlock !== undefined) events.push({ phrase: phrase`${[id]} proposes ${proposedBlock}`, tone: 'leads' })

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
 * Reports that a validator has finalized blocks, if it is the first to do so. If it has finalized a block that
 * conflicts with an already final one, reports that instead, once in a run.
 */
function finalityEvents(id: NodeId, now: StakeLook, finalHeightBefore: number, past: Past): readonly Event[] {
  const { decided: finalHeight, blocks } = now

  // Usually, the first validator to finalize a height is also the first to finalize the block there. If a validator is
  // the first for its block but not for the height, then another validator has finalized a different block there.
  const newlyFinal = blocks
    .filter(({ height }) => height > finalHeightBefore && height <= finalHeight)
    .map(({ key, height }) => ({
      height,
      isFirstForHeight: past.isNew(`final ${height}`),
      isFirstForBlock: past.isNew(`final ${key}`),
    }))
  const conflict = newlyFinal.find(({ isFirstForHeight, isFirstForBlock }) => isFirstForBlock && !isFirstForHeight)
  if (conflict !== undefined && past.isNew('conflict'))
    return [
      {
        phrase: phrase`${[id]} finalizes a different block ${conflict.height}`,
        why: phrase`Two conflicting blocks are final. This takes an inactivity leak, or a third of the stake breaking the rules.`,
        tone: 'broken',
        isKeyEvent: true,
      },
    ]

  if (!newlyFinal.some(({ isFirstForHeight }) => isFirstForHeight)) return []

  return [
    {
      phrase: phrase`${[id]} finalizes block ${finalHeight}`,
      why: phrase`Two thirds of the stake have voted for this checkpoint, and then for a later one that builds on it.`,
      tone: 'calm',
      isKeyEvent: true,
    },
  ]
}
