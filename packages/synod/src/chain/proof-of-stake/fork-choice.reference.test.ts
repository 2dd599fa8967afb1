import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, inject, test } from 'vitest'
import { heaviestHead, laterVote, type Checkpoint, type LatestVote, type VotedBlock } from './fork-choice.ts'

// Goal: Synod chooses the same head of the chain as Lighthouse, an Ethereum client. Method: replay Lighthouse's fork
// choice tests, which add blocks and votes, and expect 49 heads along the way.
//
// As in Ethereum, a `root` is the ID of a block, and a checkpoint is the block at the boundary of an epoch. The search
// for the head starts at the `justified` checkpoint, and skips branches that conflict with the `finalized` one.

// `published` has the folders with other projects' test data.
const folder = join(inject('published')['fork-choice'] ?? '', 'fork-choice')

interface PublishedCheckpoint {
  readonly epoch: number
  readonly root: number
}
/** One step of a test. It has only the fields that `replay` reads for its `op`. */
interface Operation {
  readonly op: 'block' | 'vote' | 'findHead' | 'prune'
  readonly root: number
  readonly parent: number
  readonly validator: number
  readonly targetEpoch: number
  readonly justified: PublishedCheckpoint
  readonly finalized: PublishedCheckpoint
  readonly balances: readonly number[]
  readonly expectedHead: number
}

/** The test data uses numbers in place of 32-byte hashes. */
function idOf(root: number): string {
  return root.toString(16).padStart(64, '0')
}

function checkpoint({ epoch, root }: PublishedCheckpoint): Checkpoint {
  return { epoch, root: idOf(root) }
}

/** Replays the operations. Returns, for each `findHead`, the head that Synod finds and the expected one. */
function replay(operations: readonly Operation[]): { step: number; found: string; expected: string }[] {
  const blocks: VotedBlock[] = []
  const votes: Record<string, LatestVote> = {}
  const heads = []

  // A `prune` only frees memory in Lighthouse, so it is skipped.
  for (const [i, operation] of operations.entries()) {
    if (operation.op === 'block') {
      const { root, parent, finalized } = operation
      blocks.push({ id: idOf(root), parent: idOf(parent), finalized: checkpoint(finalized) })
    } else if (operation.op === 'vote') {
      const { validator, root, targetEpoch } = operation
      votes[validator] = laterVote(votes[validator], { root: idOf(root), targetEpoch })
    } else if (operation.op === 'findHead') {
      const justified = checkpoint(operation.justified)
      const finalized = checkpoint(operation.finalized)
      // A validator's name is its index in `balances`.
      const stakes = Object.fromEntries(operation.balances.entries())
      const found = heaviestHead({ blocks: [...blocks], votes: { ...votes }, justified, finalized, stakes })
      heads.push({ step: i + 1, found, expected: idOf(operation.expectedHead) })
    }
  }
  return heads
}

describe.each(['no-votes', 'votes', 'ffg-case-01', 'ffg-case-02'])('%s', (name) => {
  const { operations } = JSON.parse(readFileSync(join(folder, `${name}.json`), 'utf8')) as { operations: Operation[] }

  test.each(replay(operations))('step $step', ({ found, expected }) => {
    expect(found).toBe(expected)
  })
})
