import type { NodeId } from '../../core/index.ts'
import { describeModel, integer, ModelSpace, type Explorable, type Model } from '../../explorer/index.ts'
import {
  defaultProofOfStakeOptions,
  voteFor,
  type ProofOfStakeOptions,
  type Vote,
} from '../../protocols/proof-of-stake/index.ts'
import { addBlock, firstSide, type Side } from './model-side.ts'
import { contradict } from './conflicting-votes.ts'

// A model of proof of stake's voting and finality rules, for `synod explore`. Two branches compete, and the model
// checker tries every way in which the validators can divide their votes between them.
//
// An epoch has two slots here, and its first block is the checkpoint that validators vote for. Each branch is a `Side`,
// to which `addBlock` applies both the protocol's rules and an independent implementation of them. If the two disagree,
// the side's `mistake` says how.

/** The whole state of the model. The model checker keeps it as shared state, and has no processes or messages. */
interface World {
  readonly sides: readonly Side[]
  readonly epoch: number
  /** The last vote of each honest validator. */
  readonly lastVotes: readonly (Vote | undefined)[]
  /** Whether an honest validator has cast a vote that contradicts its previous one, for which it could be slashed. */
  readonly offended: boolean
}

/** When the votes of an epoch reach a block. */
const timings = ['in time', 'an epoch late'] as const
type Timing = (typeof timings)[number]

export interface EpochBounds {
  /** The number of validators. */
  readonly participants: number
  /** How many of them are Byzantine. */
  readonly liars: number
  /** The number of epochs in which they vote. */
  readonly epochs: number
}

/** The model's rules do not verify signatures, so all votes have this empty one. */
const signature = new Uint8Array()

/**
 * Two branches grow from the genesis block, an epoch per step. Each honest validator follows either one, and votes as
 * the protocol says. Byzantine validators vote on both. The protocol's own rules validate the blocks and count the
 * votes.
 */
export function epochsModel({ participants, liars, epochs }: EpochBounds): Model<null, World, never> {
  const validators = Array.from({ length: participants }, (_, i) => `v${i}`)
  const stakes = Object.fromEntries(validators.map((id) => [id, 1]))
  const genesis = { time: 0, balances: {}, stakes }
  const options = { ...defaultProofOfStakeOptions, genesis, slotsPerEpoch: 2 }
  const roles = { byzantine: validators.slice(0, liars), honest: validators.slice(liars) }

  const sides = ['a', 'b'].map((name) => firstSide(name, options))
  const first = { sides, epoch: 1, lastVotes: roles.honest.map(() => undefined), offended: false }
  return {
    initial: [{ processes: [], shared: first, messages: [] }],
    // `take(name, changes)` declares one step that is possible in this state.
    actions({ shared: world }, take) {
      if (world.epoch > epochs) return

      // Bit i of `branchBits` selects the branch that honest validator i follows.
      for (let branchBits = 0; branchBits < 2 ** roles.honest.length; branchBits++) {
        const followed = roles.honest.map((_, i) => ((branchBits >>> i) & 1 ? 'b' : 'a'))
        for (const timing of timings) {
          const action = `in epoch ${world.epoch}, the honest follow ${followed.join(', ')}, and the votes are ${timing}`
          take(action, { shared: afterEpoch(world, { ...roles, followed, timing }, options) })
        }
      }
    },
    properties: [
      {
        kind: 'always',
        name: 'one branch is final',
        broken: ({ shared }) => (shared.sides.every(isFinal) ? 'checkpoints of both branches are final' : undefined),
      },
      {
        kind: 'always',
        name: 'honest votes are not slashable',
        broken: ({ shared }) => (shared.offended ? 'an honest validator has contradicted its last vote' : undefined),
      },
      {
        kind: 'always',
        name: 'blocks follow the rules',
        broken: ({ shared }) => shared.sides.find(({ mistake }) => mistake !== undefined)?.mistake,
      },
      { kind: 'sometimes', name: 'a checkpoint is final', seen: ({ shared }) => shared.sides.some(isFinal) },
    ],
  }
}

function isFinal({ head }: Side): boolean {
  return head.finalized.epoch > 0
}

/** The model checker's choices for one epoch. */
interface EpochChoices {
  readonly byzantine: readonly NodeId[]
  readonly honest: readonly NodeId[]
  /** The name of the branch that each honest validator follows. */
  readonly followed: readonly string[]
  readonly timing: Timing
}

/** Lets the validators vote, and adds two blocks to each branch: one in this epoch, and the first of the next. */
function afterEpoch(world: World, choices: EpochChoices, options: ProofOfStakeOptions): World {
  const { epoch } = world
  // The loop over the branches below updates these two, whenever an honest validator votes.
  const lastVotes = [...world.lastVotes]
  let { offended } = world

  const sides = world.sides.map((side) => {
    const cast = (validator: NodeId, last: Vote | undefined): Vote | undefined =>
      voteOn(side, { validator, epoch, last }, options)

    // A Byzantine validator votes on each branch as if it had never voted before.
    const votes = choices.byzantine.flatMap((validator) => cast(validator, undefined) ?? [])

    // An honest validator votes only on the branch that it follows, and the rules may tell it not to vote at all.
    for (const [i, validator] of choices.honest.entries()) {
      const last = lastVotes[i]
      const vote = choices.followed[i] === side.name ? cast(validator, last) : undefined
      if (vote === undefined) continue
      offended ||= last !== undefined && contradict(last, vote)
      lastVotes[i] = vote
      votes.push(vote)
    }

    return withTwoBlocks(side, votes, choices.timing, options)
  })
  return { sides, epoch: epoch + 1, lastVotes, offended }
}

/** The vote that the protocol tells a validator to cast on this branch, if any. `last` is its previous vote. */
function voteOn(
  side: Side,
  voter: { readonly validator: NodeId; readonly epoch: number; readonly last: Vote | undefined },
  options: ProofOfStakeOptions,
): Vote | undefined {
  const content = voteFor(side.head, voter, options)
  return content && { ...content, signature }
}

/** Adds the second block of this epoch, and the first block of the next. Late votes go into the latter. */
function withTwoBlocks(side: Side, votes: readonly Vote[], timing: Timing, options: ProofOfStakeOptions): Side {
  const isLate = timing === 'an epoch late'
  const middle = addBlock(side, isLate ? [] : votes, options)
  return addBlock(middle, isLate ? votes : [], options)
}

/** The model for `synod explore`. */
export const explorableProofOfStake: Explorable = describeModel({
  name: 'proof-of-stake',
  description: 'Proof of stake: the rules for votes and finality, on two branches',
  bounds: {
    participants: integer('Number of validators, all with equal stake', 3, 1, 5),
    liars: integer('Number of Byzantine validators; a third or more can finalize both branches', 0, 0, 5),
    epochs: integer('Number of epochs in which validators vote', 4, 1, 8),
  },
  space: ({ participants, liars, epochs }) =>
    new ModelSpace(epochsModel({ participants, liars: Math.min(liars, participants), epochs })),
})
