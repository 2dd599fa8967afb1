// A model of Casper FFG finality for `synod explore`. Two branches, a and b, each have a checkpoint in two epochs:
//
//   genesis ── a1 ── a2
//          └── b1 ── b2
//
// A vote is a link from a source checkpoint to a later target. The genesis block is "justified" from the start. If two
// thirds of the validators vote for a link from a justified source, its target is justified too. If that target is in
// the very next epoch, the source also becomes final.
//
// A validator is "slashable" if it casts two votes for the same target epoch, or one whose link surrounds another.

import { finalityOf, judgeVote, offenceOf, type Checkpoint, type Link, type Span } from '../../chain/index.ts'
import { present } from '../../core/index.ts'
import { describeModel, integer, ModelSpace, type Explorable, type Model } from '../../explorer/index.ts'

/** One process of the model. */
interface Validator {
  /** Whether the validator is Byzantine. */
  readonly lies: boolean
  /** A bit mask, in which bit i is set if the validator has voted for `casperLinks[i]`. */
  readonly votes: number
}

const genesis: Checkpoint = { epoch: 0, root: 'genesis' }
const a1: Checkpoint = { epoch: 1, root: 'a1' }
const a2: Checkpoint = { epoch: 2, root: 'a2' }
const b1: Checkpoint = { epoch: 1, root: 'b1' }
const b2: Checkpoint = { epoch: 2, root: 'b2' }

/** All votes that two branches of two epochs allow. */
export const casperLinks: readonly Link[] = [
  { source: genesis, target: a1 },
  { source: genesis, target: b1 },
  { source: a1, target: a2 },
  { source: b1, target: b2 },
  { source: genesis, target: a2 },
  { source: genesis, target: b2 },
]

/** The same votes as the slashing conditions see them: the two epochs, and the name (`root`) of the target's block. */
const spans: readonly Span[] = casperLinks.map(({ source, target }) => ({
  source: source.epoch,
  target: target.epoch,
  root: target.root,
}))

/** Whether the earlier of two checkpoints is on the later one's branch. The first letter of a name is its branch. */
function isAncestor(ancestor: string, descendant: string): boolean {
  return ancestor === genesis.root || ancestor.charAt(0) === descendant.charAt(0)
}

function hasVotedFor(votes: number, linkIndex: number): boolean {
  return ((votes >>> linkIndex) & 1) === 1
}

/** Returns the branches with a final checkpoint. `support[i]` is the number of votes for `casperLinks[i]`. */
export function finalBranches(support: readonly number[], validators: number): readonly string[] {
  // Each validator has a stake of 1, so `validators`, their number, is also the total stake.
  const links = casperLinks.map((link, i) => ({ ...link, stake: support[i] ?? 0 }))
  const { finalized } = finalityOf(genesis, links, validators, isAncestor)
  const afterGenesis = finalized.filter(({ epoch }) => epoch > 0)
  return [...new Set(afterGenesis.map(({ root }) => root.charAt(0)))]
}

/** Whether one validator's votes violate a slashing condition. */
export function isSlashable(votes: number): boolean {
  const cast = spans.filter((_, i) => hasVotedFor(votes, i))
  return cast.some((one) => cast.some((other) => offenceOf(one, other) !== undefined))
}

/**
 * Returns the model, in which validators vote in any order. The first `liars` of them are Byzantine, and cast any vote.
 * The honest ones cast only votes that do not make them slashable.
 */
export function casperModel(validators: number, liars: number): Model<Validator, null, never> {
  const processes = Array.from({ length: validators }, (_, i) => ({ lies: i < liars, votes: 0 }))
  const finalBranchesOf = (all: readonly Validator[]): readonly string[] => {
    const support = casperLinks.map((_, linkIndex) => all.filter(({ votes }) => hasVotedFor(votes, linkIndex)).length)
    return finalBranches(support, validators)
  }

  return {
    initial: [{ processes, shared: null, messages: [] }],
    // `take` declares each vote that is possible in this state. `process: [i, next]` gives validator i its next state.
    actions(state, take) {
      for (const [i, { lies, votes }] of state.processes.entries()) {
        const cast = spans.filter((_, linkIndex) => hasVotedFor(votes, linkIndex))
        for (const [linkIndex, span] of spans.entries()) {
          if (hasVotedFor(votes, linkIndex)) continue
          // `judgeVote` is the check with which a real validator avoids being slashed.
          const isAllowed = lies || judgeVote(span, cast) === 'ok'
          if (!isAllowed) continue

          const { source, target } = present(casperLinks[linkIndex], 'each span has a link')
          const name = `${i} votes from ${source.root} to ${target.root}`
          take(name, { process: [i, { lies, votes: votes | (1 << linkIndex) }] })
        }
      }
    },
    // An `always` property must hold in every state, and `broken` describes a violation. A `sometimes` property must be
    // `seen` in at least one state.
    properties: [
      {
        kind: 'always',
        name: 'one branch is final',
        broken: (state) => {
          const final = finalBranchesOf(state.processes)
          return final.length > 1 ? `checkpoints of both branches are final: ${final.join(' and ')}` : undefined
        },
      },
      {
        kind: 'always',
        // If both branches are final, at least a third of the validators must be provably at fault.
        name: 'accountable safety',
        broken: (state) => {
          if (finalBranchesOf(state.processes).length < 2) return undefined
          const guilty = state.processes.filter(({ votes }) => isSlashable(votes)).length
          // Two supermajorities overlap in at least a third of the validators.
          return 3 * guilty >= validators ? undefined : `two branches are final, and only ${guilty} can be slashed`
        },
      },
      {
        kind: 'sometimes',
        name: 'a checkpoint is final',
        seen: (state) => finalBranchesOf(state.processes).length > 0,
      },
    ],
  }
}

/** The model for `synod explore`. */
export const explorableCasper: Explorable = describeModel({
  name: 'casper',
  description: 'Casper FFG finality: two branches of two epochs, and votes in any order',
  // The numbers are the default, the minimum and the maximum.
  bounds: {
    participants: integer('Number of validators, all with equal stake', 4, 1, 5),
    liars: integer('Number of Byzantine validators; a third or more can finalize both branches', 1, 0, 5),
  },
  space: ({ participants, liars }) => new ModelSpace(casperModel(participants, Math.min(liars, participants))),
})
