import type { Invariant, NodeId } from '../../core/index.ts'
import type {
  Block,
  Choice,
  DelegatedProofOfStakeState,
  Entry,
} from '../../protocols/delegated-proof-of-stake/index.ts'
import { ancestry, entryIn, headOf, newBlocks, type Node } from './added-blocks.ts'

// Invariants for the simulator: what the safety argument of delegated proof of stake assumes about an honest node. They
// share no code with the protocol.
//
// A block confirms the heights from `confirmsFrom` up to its own. A branch's lock is its term (which election it
// follows) and its proposed height (the highest that a quorum has confirmed). After signing a block, a producer must
// not build on a branch with a lower lock. An entry is a block together with what a node has derived from it.

export function conductChecks(liars: readonly NodeId[]): readonly Invariant<Node>[] {
  return [producersKeepPromises(liars), headIsTheBest, signedIsStored(liars)]
}

/** A block that an honest producer has signed, and the branch that it extends. */
interface Signed {
  readonly entry: Entry
  readonly parent: Entry
}

function producersKeepPromises(liars: readonly NodeId[]): Invariant<Node> {
  return {
    name: 'a producer confirms a height once, and keeps to its lock',
    watch: () => {
      const added = newBlocks()
      const signedBy = new Map<NodeId, Signed[]>()

      return (node) => {
        for (const entry of added(node)) {
          const { producer } = entry.block
          if (liars.includes(producer)) continue

          if (confirmsOldBlocks(node.state, entry)) return `${producer} confirms blocks that are over eight rounds old`

          const signed = { entry, parent: entryIn(node.state, entry.block.parent) }
          const earlier = signedBy.get(producer) ?? []
          for (const other of earlier) {
            const broken = findBrokenPromise(other, signed)
            if (broken !== undefined) return `${producer} ${broken}`
          }
          earlier.push(signed)
          signedBy.set(producer, earlier)
        }
        return undefined
      }
    },
  }
}

/** A producer whose clock is ahead would lock itself to a block that nobody else accepts. */
function confirmsOldBlocks(state: DelegatedProofOfStakeState, entry: Entry): boolean {
  const { slot, confirmsFrom, parent } = entry.block
  const oldestSlot = slot - 8 * entryIn(state, parent).schedule.length
  return ancestry(state, entry, confirmsFrom - 1).some(({ block }) => block.slot < oldestSlot)
}

/** Compares two blocks of one producer. Their slots do not show which was signed first, because clocks can go back. */
function findBrokenPromise(one: Signed, other: Signed): string | undefined {
  const mayFollow = (first: Signed, second: Signed): boolean =>
    second.entry.block.confirmsFrom > first.entry.height && compare(lockOf(second.parent), lockOf(first.entry)) >= 0

  const slots = `${one.entry.block.slot} and ${other.entry.block.slot}`
  if (one.entry.block.slot === other.entry.block.slot) return `has signed slot ${one.entry.block.slot} twice`
  if (mayFollow(one, other) || mayFollow(other, one)) return undefined
  return `has confirmed a height twice or left its lock, in slots ${slots}`
}

const headIsTheBest: Invariant<Node> = {
  name: 'a node follows the best branch, and decides what it proves',
  watch: () => {
    const lastSeen = new Map<NodeId, string>()

    return ({ id, state }) => {
      // A node that has just restarted has not applied its chain yet.
      if (state.applied.length === 0) return undefined
      const head = headOf(state)
      const summary = `${head.block.id} ${state.tree.arrivals} ${state.decided.length}`
      if (lastSeen.get(id) === summary) return undefined
      lastSeen.set(id, summary)

      const better = descendantsOfIrreversible(state).find((entry) => compare(rankOf(entry), rankOf(head)) > 0)
      if (better !== undefined) return `${id} prefers [${rankOf(head).join()}] to [${rankOf(better).join()}]`

      const decided = state.decided.length
      if (decided < head.irreversible) return `${id} has not decided irreversible block ${head.irreversible}`
      return decided > provenIrreversible(state) ? `${id} has decided block ${decided} without proof` : undefined
    }
  },
}

function descendantsOfIrreversible(state: DelegatedProofOfStakeState): Entry[] {
  const reached = new Set([state.irreversible])
  const entries: Entry[] = []

  for (const id of state.open) {
    const entry = state.tree.entries[id]
    if (entry === undefined || !reached.has(entry.block.parent)) continue
    reached.add(id)
    entries.push(entry)
  }
  return entries
}

function provenIrreversible(state: DelegatedProofOfStakeState): number {
  const branches = [headOf(state), ...descendantsOfIrreversible(state)]
  return branches.reduce((highest, { irreversible }) => Math.max(highest, irreversible), 0)
}

function lockOf({ term = 0, proposed }: Entry): number[] {
  return [term, proposed]
}

/** What the fork choice compares, most important first. */
function rankOf(entry: Entry): number[] {
  return [...lockOf(entry), entry.irreversible, entry.height]
}

/** Compares two lists lexicographically. The result is positive if `one` is higher. */
function compare(one: readonly number[], other: readonly number[]): number {
  const differences = one.map((value, i) => value - (other[i] ?? 0))
  return differences.find((difference) => difference !== 0) ?? 0
}

/** A node that lost its power now would remember everything that others have seen it sign. */
function signedIsStored(liars: readonly NodeId[]): Invariant<Node> {
  return {
    name: 'a block or vote is stored before it is sent',
    watch: () => {
      const added = newBlocks()

      return (node, nodes) => {
        const blocks = added(node)
        for (const { id, durable } of nodes) {
          if (id === node.id || liars.includes(id)) continue
          const vote = node.state.choices[id]
          if (vote !== undefined && !remembersVote(durable, vote)) return `${id} would forget its vote ${vote.sequence}`
        }

        const forgotten = blocks.find(({ block }) => {
          const producer = nodes.find(({ id }) => id === block.producer && !liars.includes(id))
          return producer !== undefined && !remembersBlock(producer.durable, block)
        })
        return forgotten && `${forgotten.block.producer} would forget its block of slot ${forgotten.block.slot}`
      }
    },
  }
}

function remembersVote({ choices }: DelegatedProofOfStakeState, { holder, sequence }: Choice): boolean {
  return (choices[holder]?.sequence ?? 0) >= sequence
}

function remembersBlock(durable: DelegatedProofOfStakeState, block: Block): boolean {
  const entry = durable.tree.entries[block.id]
  if (entry === undefined || durable.producedSlots?.[block.slot] !== true) return false

  const lock = [durable.lockedTerm ?? 0, durable.locked]
  return durable.produced.height >= entry.height && compare(lock, lockOf(entry)) >= 0
}

/** Whether each of these nodes has its latest vote in the chain, and takes its turns if it has been elected. */
export function allTakePart(core: readonly Node[]): boolean {
  return core.every(({ id, state }) => {
    const head = headOf(state)
    const hasVoted = head.next === undefined && head.choices[id]?.sequence === state.choices[id]?.sequence

    const lastRound = ancestry(state, head, head.height - head.schedule.length)
    const hasProduced = lastRound.some(({ block }) => block.producer === id)
    return hasVoted && (hasProduced || !head.schedule.includes(id))
  })
}
