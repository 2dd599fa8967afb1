import type { DelegatedProofOfStakeState, Entry } from '../../protocols/delegated-proof-of-stake/index.ts'
import { ancestry } from './added-blocks.ts'

// Checks that a simulated node of delegated proof of stake elects producers exactly when they have shown that they run.
// It states the rules a second time, and shares no code with the protocol.
//
// An _entry_ is a block together with what the node has derived. The winners of the vote wait in `nominated`, and move
// to `next` in the block that elects them. A winner without a seat is a _newcomer_. It shows that it runs with a proof
// in that block's `readiness`, which names a recent block.
//
// `checkReadiness` returns the end of the sentence "The node has a block that …", or undefined if all is well.

export function checkReadiness(state: DelegatedProofOfStakeState, entry: Entry, parent: Entry): string | undefined {
  return checkProofs(state, entry, parent) ?? checkElected(state, entry)
}

/** A proof must name an ancestor that is at most one round and eight slots old. */
function checkProofs(state: DelegatedProofOfStakeState, entry: Entry, parent: Entry): string | undefined {
  const { readiness = [], slot } = entry.block
  if (readiness.length === 0) return undefined

  const lifetime = parent.schedule.length + 8
  const recent = ancestry(state, parent, parent.height - lifetime).filter(({ block }) => slot - block.slot <= lifetime)
  const stale = readiness.find(({ head }) => !recent.some(({ block }) => block.id === head))
  return stale && `has a readiness proof of ${stale.producer} for no recent block of its branch`
}

/** The winners are elected if every newcomer has a proof, and over two thirds of all winners have a sign of life. */
function checkElected(state: DelegatedProofOfStakeState, entry: Entry): string | undefined {
  const { schedule, next, nominated, height, block } = entry
  const elected = next?.height === height ? next.schedule : undefined
  const winners = elected ?? nominated
  if (winners === undefined) return undefined

  // A current producer's sign of life is a block in the last round, made since its schedule took over.
  const lastRound = ancestry(state, entry, height - schedule.length)
  const producing = lastRound.filter((recent) => entry.last[recent.block.producer]?.height === recent.height)
  const hasSignOfLife = (id: string): boolean => {
    const signed = schedule.includes(id) ? producing.map((recent) => recent.block) : (block.readiness ?? [])
    return signed.some(({ producer }) => producer === id)
  }

  const silent = winners.filter((id) => !hasSignOfLife(id))
  const isReady = silent.every((id) => schedule.includes(id)) && 3 * silent.length < winners.length
  if (elected === undefined) return isReady ? `does not elect [${winners.join()}], although they run` : undefined
  return isReady ? undefined : `elects [${winners.join()}], although [${silent.join()}] have not shown that they run`
}
