import type { Electorate, Index, Invariant, NodeId, Term } from '../../core/index.ts'
import { compare, isLower, isSame } from './ballot.ts'
import { electorateAt, isSameElectorate, openElectorates } from './configuration.ts'
import { acceptedAt, isSameValue, lastIndex } from './log.ts'
import type { Accepted, Ballot, Value } from './messages.ts'
import { promisedRecoveryRound } from './recovery.ts'
import type { MultiPaxosState } from './state.ts'

// The safety properties of Multi-Paxos, which the simulator and the model checker check. `multiPaxosInvariants` at the
// end lists them.
//
// Each invariant has these parts:
//
// - `watch` is called once per run. Its local variables are what the invariant remembers, and it returns the check.
// - The check is called after each event, with the member that handled the event and with all members. It returns a
//   description of the violation, or undefined if there is none.
// - `precondition` does not affect the check. The simulator counts how often it holds, to show that its runs reach
//   states in which a bug could violate the invariant.
//
// A slot's _electorate_ is the set of voters whose majority chooses its value. A membership that is chosen in slot i
// becomes the electorate from slot i + α on, where α is the option `alpha`. A member's `repair` is set while it has
// lost journal records and not yet recovered them from its peers. `promised` is the highest ballot that a member has
// promised, which on a leader is its own ballot.

/** One member as the invariants see it. */
export interface MultiPaxosNode {
  readonly id: NodeId
  readonly state: MultiPaxosState
  /** The state that a loss of power would leave: all durable records applied. */
  readonly durable: MultiPaxosState
  /** How often the member was started. Volatile parts of the state may go back when this rises. */
  readonly incarnation: number
  /** The member's option `alpha`. */
  readonly alpha: number
}

function valueText({ term, command, membership }: Value): string {
  if (command !== undefined) return `${command.origin}/${command.sequence} of term ${term}`
  return membership === undefined ? `nothing of term ${term}` : `members ${membership.voters.join(' ')} of term ${term}`
}

function ballotText({ round, id }: Ballot): string {
  return `${round}.${id}`
}

/**
 * Whether `ids` has a majority of the voters, and during a change also of the `outgoing` ones. This does not use the
 * protocol's own counting, because a mistake there would then go unnoticed.
 */
function isQuorum({ voters, outgoing }: Electorate, ids: readonly NodeId[]): boolean {
  const isMajority = (group: readonly NodeId[]): boolean =>
    2 * group.filter((id) => ids.includes(id)).length > group.length
  return isMajority(voters) && (outgoing.length === 0 || isMajority(outgoing))
}

/** A member's accepted values. `log` has the slots after `compacted`, and the slots up to `decided` are decided. */
type AcceptorLog = Pick<MultiPaxosState, 'log' | 'compacted' | 'decided'>

/** Checks one accepted value, and returns a description of the violation or undefined. */
type AcceptedCheck = (slot: Index, accepted: Accepted) => string | undefined

/** What `trackNewlyAccepted` remembers about one node, until that node restarts. */
interface TrackedNode {
  readonly incarnation: number
  /** The first slot that is still examined. The earlier ones are decided. */
  firstUndecided: Index
  /** The ballot that was last seen in each slot from `firstUndecided` on. */
  readonly ballots: Map<Index, Ballot>
}

/**
 * Saves an invariant from examining a node's whole log after each event. The returned function calls `visit` only for
 * the values that the node has accepted since the previous call, and stops at the first violation. It skips the slots
 * that were already decided at the previous call. `stateOf` selects the node's memory or its disk.
 */
function trackNewlyAccepted(
  stateOf: (node: MultiPaxosNode) => AcceptorLog,
): (node: MultiPaxosNode, visit: AcceptedCheck) => string | undefined {
  const trackedNodes = new Map<NodeId, TrackedNode>()
  return (node, visit) => {
    const state = stateOf(node)
    let tracked = trackedNodes.get(node.id)
    if (tracked?.incarnation !== node.incarnation) {
      tracked = { incarnation: node.incarnation, firstUndecided: 1, ballots: new Map() }
      trackedNodes.set(node.id, tracked)
    }

    for (let slot = Math.max(tracked.firstUndecided, state.compacted + 1); slot <= lastIndex(state); slot++) {
      const accepted = acceptedAt(state, slot)
      const lastBallot = tracked.ballots.get(slot)
      if (accepted === undefined || (lastBallot !== undefined && isSame(lastBallot, accepted.ballot))) continue

      tracked.ballots.set(slot, accepted.ballot)
      const violation = visit(slot, accepted)
      if (violation !== undefined) return violation
    }

    // Forget the decided slots, which later calls skip.
    const lastDecided = Math.min(state.decided, lastIndex(state))
    for (; tracked.firstUndecided <= lastDecided; tracked.firstUndecided++)
      tracked.ballots.delete(tracked.firstUndecided)
    return undefined
  }
}

/** A ballot proposes one value in a slot. */
export const oneValuePerBallot: Invariant<MultiPaxosNode> = {
  name: 'one value a slot and ballot',
  precondition: ({ state }) => state.role === 'follower' && state.decided > 0,
  watch: () => {
    // For each slot and ballot: the first node that accepted a value, and that value.
    const slots = new Map<Index, Map<string, { readonly id: NodeId; readonly value: Value }>>()
    const visitNew = trackNewlyAccepted(({ state }) => state)
    return (node) =>
      visitNew(node, (slot, { ballot, value }) => {
        let ballots = slots.get(slot)
        if (ballots === undefined) {
          ballots = new Map()
          slots.set(slot, ballots)
        }

        const first = ballots.get(ballotText(ballot))
        if (first === undefined) ballots.set(ballotText(ballot), { id: node.id, value })
        if (first === undefined || isSameValue(first.value, value)) return undefined
        return `in slot ${slot} and ballot ${ballotText(ballot)} ${node.id} has ${valueText(value)}, and ${first.id} ${valueText(first.value)}`
      })
  },
}

/**
 * The purpose of rule P2c in "Paxos Made Simple" (§2.2): once a quorum of a slot's electorate has durably accepted a
 * value in one ballot, everything accepted there in a higher ballot is the same value.
 */
export const p2c: Invariant<MultiPaxosNode> = {
  name: 'P2c',
  // `termStart` is the leader's first own slot, so this leader has inherited slots from an earlier one.
  precondition: ({ state }) => state.role === 'leader' && state.termStart > 1,
  watch: () => {
    interface Slot {
      /** For each ballot: its value, and the nodes that have it on disk. */
      readonly ballots: Map<string, { readonly ballot: Ballot; readonly value: Value; readonly by: Set<NodeId> }>
      /** The first value that a quorum was seen to have, with its ballot. */
      chosen: Accepted | undefined
    }
    const slots = new Map<Index, Slot>()
    // This invariant examines the disks. A durable state has its last decided slot in `claimed`, and not in `decided`.
    const visitNew = trackNewlyAccepted(({ durable: { log, compacted, claimed } }) => ({
      log,
      compacted,
      decided: claimed,
    }))
    // Only a ballot's leader counts its votes. If that leader loses its own vote, no member can ever count it.
    const forgetOwnVotes = (id: NodeId): void => {
      for (const { ballots } of slots.values()) {
        for (const { ballot, by } of ballots.values()) if (ballot.id === id) by.delete(id)
      }
    }

    return (node, nodes) => {
      if (node.state.repair !== undefined) forgetOwnVotes(node.id)

      return visitNew(node, (slot, { ballot, value }) => {
        let known = slots.get(slot)
        if (known === undefined) {
          known = { ballots: new Map(), chosen: undefined }
          slots.set(slot, known)
        }

        const name = ballotText(ballot)
        const votes = known.ballots.get(name) ?? { ballot, value, by: new Set<NodeId>() }
        known.ballots.set(name, votes)
        votes.by.add(node.id)

        // If the slot already has a chosen value, every later ballot must agree with it.
        const { chosen } = known
        if (chosen !== undefined) {
          if (compare(ballot, chosen.ballot) < 0 || isSameValue(chosen.value, value)) return undefined
          return `in slot ${slot} ${valueText(chosen.value)} was chosen in ${ballotText(chosen.ballot)}, and ${node.id} accepts ${valueText(value)} in ${name}`
        }

        // Otherwise, see whether this vote completes a quorum. The slot's electorate was chosen at least α slots
        // earlier, so ask a node that has decided that far. With α = 2, the electorate of slot 10 needs slot 8.
        const informed = nodes.find(({ state, alpha }) => state.memberships.length > 0 && state.decided >= slot - alpha)
        if (informed === undefined) return undefined
        if (!isQuorum(electorateAt(informed.state, slot, informed.alpha), [...votes.by])) return undefined

        // The value has just been chosen. Values that higher ballots accepted before now must agree with it too.
        known.chosen = { ballot, value }
        for (const other of known.ballots.values()) {
          if (isLower(ballot, other.ballot) && !isSameValue(value, other.value))
            return `in slot ${slot} ${valueText(value)} is chosen in ${name}, and ${valueText(other.value)} was accepted in ${ballotText(other.ballot)}`
        }
        return undefined
      })
    }
  },
}

/**
 * No two members decide different values in a slot. Members that have decided up to the same slot also agree on
 * `decidedTerm`, the highest term so far, which determines whether a later value from an old term is skipped.
 */
export const oneValueASlot: Invariant<MultiPaxosNode> = {
  name: 'one value a slot',
  precondition: ({ state }) => state.role === 'follower' && state.decided > 0,
  watch: () => {
    const decidedValues = new Map<Index, Value>()
    // For each member, the last slot that was checked since its latest start.
    const progress = new Map<NodeId, { incarnation: number; checkedThrough: Index }>()
    // For each slot, the `decidedTerm` of the first member that had decided exactly that far.
    const decidedTerms = new Map<Index, Term>()
    return ({ id, state, incarnation }) => {
      let member = progress.get(id)
      if (member?.incarnation !== incarnation) {
        member = { incarnation, checkedThrough: 0 }
        progress.set(id, member)
      }
      const firstUnchecked = Math.max(member.checkedThrough, state.compacted) + 1
      member.checkedThrough = state.decided

      for (let slot = firstUnchecked; slot <= state.decided; slot++) {
        const value = acceptedAt(state, slot)?.value
        if (value === undefined) return `${id} decides slot ${slot}, but that slot is empty in its log`
        const earlier = decidedValues.get(slot)
        if (earlier === undefined) decidedValues.set(slot, value)
        else if (!isSameValue(earlier, value))
          return `${id} decides ${valueText(value)} in slot ${slot}, where ${valueText(earlier)} was decided`
      }

      const term = decidedTerms.get(state.decided) ?? state.decidedTerm
      decidedTerms.set(state.decided, term)
      if (term === state.decidedTerm) return undefined
      return `${id} has decided up to slot ${state.decided} with term ${state.decidedTerm}, and another member with ${term}`
    }
  },
}

/** Promises never go back, not even over a restart. What is decided never goes back while a member runs. */
export const monotonicity: Invariant<MultiPaxosNode> = {
  name: 'monotonicity',
  watch: () => {
    // Each member as of its previous event. `durable` is its promise on disk, and `promised` the one in memory.
    const seen = new Map<NodeId, { incarnation: number; durable: Ballot; promised: Ballot; decided: Index }>()
    return ({ id, state, durable, incarnation }) => {
      const before = seen.get(id)
      const now = { incarnation, durable: durable.promised, promised: state.promised, decided: state.decided }
      seen.set(id, now)

      if (isLower(now.promised, now.durable)) return `${id} has a lower promise in memory than on disk`
      if (before === undefined) return undefined

      // The promise on disk may go back during a repair, because the record with the later promise may be lost. That is
      // safe: the member promises and accepts nothing until it has learned that promise from its peers.
      if (isLower(now.durable, before.durable) && durable.repair === undefined)
        return `${id} went back from ${ballotText(before.durable)} on its disk`

      // The state in memory may go back only at a restart.
      if (before.incarnation !== incarnation) return undefined
      if (!isLower(now.promised, before.promised) && now.decided >= before.decided) return undefined
      return `${id} went back from ${ballotText(before.promised)}, decided ${before.decided}`
    }
  },
}

/** Whatever a leader decides is on the disks of a quorum of the slot's electorate. */
export const durableQuorum: Invariant<MultiPaxosNode> = {
  name: 'durable quorum',
  precondition: ({ state }) => state.role === 'leader' && state.decided > 0,
  watch: () => {
    // The last slot that was checked, on any leader.
    let lastChecked = 0
    // The last slot that any member has decided, as a leader or not.
    let lastDecidedAnywhere = 0
    const seenNodes = new Set<NodeId>()
    const leaders = new Set<NodeId>()
    return ({ id, state, alpha }, nodes) => {
      // `decidedBefore` is the last slot that any member had decided before this event. For later slots, this leader is
      // the first to decide, and its votes are counted more strictly (see `countsAsHolder`).
      //
      // On the first sight of a node, it is unknown what was decided before. That is always so in the model checker,
      // which shows each state without its history. `Infinity` then says that no slot is decided for the first time.
      const decidedBefore = seenNodes.has(id) ? lastDecidedAnywhere : Infinity
      seenNodes.add(id)
      lastDecidedAnywhere = Math.max(lastDecidedAnywhere, state.decided)

      // A leader that has removed itself steps down in the very event in which it makes its last decision.
      const hasLed = leaders.delete(id) && state.promised.id === id
      if (state.role === 'leader') leaders.add(id)
      else if (!hasLed) return undefined

      if (state.decided <= lastChecked) return undefined
      for (let slot = Math.max(lastChecked, state.compacted) + 1; slot <= state.decided; slot++) {
        const accepted = acceptedAt(state, slot)
        // For a value of another ballot, another leader has counted the votes.
        if (accepted === undefined || !isSame(accepted.ballot, state.promised)) continue

        const isFirstDecision = slot > decidedBefore
        const otherHolders = nodes.filter(
          (node) => node.id !== id && countsAsHolder(node, slot, accepted, isFirstDecision),
        )
        // The leader itself counts if its disk has a value in the slot.
        const leaderIfHolder = nodes.filter((node) => node.id === id && acceptedAt(node.durable, slot) !== undefined)
        const holders = [...leaderIfHolder, ...otherHolders].map((node) => node.id)
        if (!isQuorum(electorateAt(state, slot, alpha), holders))
          return `${id} decides slot ${slot}, which is on the disks of ${holders.join(', ')} only`
      }

      lastChecked = state.decided
      return undefined
    }
  },
}

/**
 * Whether a follower counts toward the quorum for the value that the leader has `accepted` in a slot. If the leader is
 * the first to decide the slot, the votes must be from its ballot or a later one. Otherwise the leader may only have
 * learned of the decision, and the same value from any ballot will do.
 *
 * For example, the leader of round 5 decides x, which a follower has on disk from round 3. That follower counts only if
 * some member had decided the slot before.
 */
function countsAsHolder(node: MultiPaxosNode, slot: Index, accepted: Accepted, isFirstDecision: boolean): boolean {
  const { durable, state } = node
  // A member that has decided the slot may confirm the value without storing it again. A member under repair may have
  // stored the value and lost it.
  if (slot <= durable.compacted || slot <= state.decided || durable.repair !== undefined) return true

  const stored = acceptedAt(durable, slot)
  if (stored === undefined || (isFirstDecision && isLower(stored.ballot, accepted.ballot))) return false
  return isSameValue(stored.value, accepted.value)
}

/**
 * A new leader has the durable promises of a quorum of every electorate that its undecided slots may need.
 *
 * A promise reports the values that its sender has accepted, but omits the slots that the sender has decided. So the
 * leader must also have decided those slots itself, or it could propose other values in them. For example, if b has
 * decided slot 7 when it promises, a candidate that counts b's promise must decide slot 7 before it leads.
 */
export const promisedByQuorum: Invariant<MultiPaxosNode> = {
  name: 'promised by a quorum',
  precondition: ({ state }) => state.role === 'leader',
  watch: () => {
    // The last ballot in which each member was checked as the leader.
    const ledBallots = new Map<NodeId, Ballot>()
    // Each member's latest promise, and the last slot that this promise omits.
    const omitted = new Map<NodeId, { readonly ballot: Ballot; readonly through: Index }>()
    return ({ id, state, durable, alpha }, nodes) => {
      const lastPromise = omitted.get(id)

      // A promise leaves only once it is durable. If a crash has erased it, a sole voter may make the same one again
      // as it starts, with fewer decided slots.
      const isMadeAgain = isLower(durable.promised, state.promised) && state.decided < (lastPromise?.through ?? 0)

      // A member under repair promises only in a recovery election. Otherwise it has lost its ballot or follows a leader's,
      // and a candidate may still count the promise that it made before.
      const mayHavePromised = state.repair === undefined || promisedRecoveryRound(state) === state.promised.round

      // Note each new promise. The model checker shows each state without its history, so on the first sight of a node,
      // it is unknown what the node had decided when it promised. Assume that the promise omits nothing.
      if (lastPromise === undefined) omitted.set(id, { ballot: state.promised, through: 0 })
      else if (mayHavePromised && (!isSame(lastPromise.ballot, state.promised) || isMadeAgain))
        omitted.set(id, { ballot: state.promised, through: state.decided })

      // Check each leader once per ballot.
      if (state.role !== 'leader') return undefined
      const checkedBallot = ledBallots.get(id)
      if (checkedBallot !== undefined && isSame(checkedBallot, state.promised)) return undefined
      ledBallots.set(id, state.promised)

      // The leader must have decided what the promises omit. It counts a promise once all its parts have arrived.
      for (const [promiser, { ballot, through }] of omitted) {
        const isCounted = isSame(ballot, state.promised) && state.promises[promiser]?.complete === true
        if (isCounted && through > state.decided)
          return `${id} leads ${ballotText(ballot)} without slot ${through}, which the promise of ${promiser} omits`
      }

      return checkQuorumOfPromises(id, state, alpha, nodes)
    }
  },
}

/** Describes the violation if one of the leader's electorates lacks a quorum of durable promises for its ballot. */
function checkQuorumOfPromises(
  leader: NodeId,
  state: MultiPaxosState,
  alpha: number,
  nodes: readonly MultiPaxosNode[],
): string | undefined {
  // A member under repair counts, because it may have promised this ballot before it lost its records.
  const hasPromised = ({ durable }: MultiPaxosNode): boolean =>
    durable.repair !== undefined || !isLower(durable.promised, state.promised)
  const promisers = nodes.filter((node) => hasPromised(node)).map((node) => node.id)

  // The leader may propose in the α slots after its last decided one, so it needs the electorates of all of those.
  const withoutQuorum = openElectorates(state, alpha).find((electorate) => !isQuorum(electorate, promisers))
  if (withoutQuorum === undefined) return undefined
  return `${leader} leads ${ballotText(state.promised)} with promises from ${promisers.join(', ')}, which is not a quorum of ${withoutQuorum.voters.join(', ')}`
}

/**
 * Members use the round as the leader's term, so one set of voters must not elect two ballots of a round (README,
 * "Terms"). Former voters may elect a second one, but then only one of the two may decide a value of its own.
 */
export const oneLeaderARound: Invariant<MultiPaxosNode> = {
  name: 'one leader a round',
  watch: () => {
    /** The winners of each round, each with the voters of its first undecided slot at its election. */
    const winners = new Map<Term, Map<NodeId, Electorate>>()
    /** The leader that has decided the first value of each round. */
    const established = new Map<Term, NodeId>()

    return ({ id, state, alpha }) => {
      if (state.role !== 'leader') return undefined

      const { round } = state.promised
      const ofRound = winners.get(round) ?? new Map<NodeId, Electorate>()
      winners.set(round, ofRound)
      if (!ofRound.has(id)) {
        const electorate = electorateAt(state, state.decided + 1, alpha)
        const [rival] = [...ofRound].find(([, other]) => isSameElectorate(other, electorate)) ?? []
        if (rival !== undefined) return `${rival} and ${id} both lead round ${round}`
        ofRound.set(id, electorate)
      }

      if (state.termStart === 0 || state.decided < state.termStart) return undefined
      const first = established.get(round) ?? id
      established.set(round, first)
      return first === id ? undefined : `${first} and ${id} both decide values of their own in round ${round}`
    }
  },
}

/** Nothing is proposed more than α slots ahead of the last decided one: the electorate there would not be known. */
export const withinAlpha: Invariant<MultiPaxosNode> = {
  name: 'no more than α slots ahead',
  precondition: ({ state, alpha }) => state.role === 'leader' && state.nextSlot > state.decided + alpha,
  watch:
    () =>
    ({ id, state, alpha }) => {
      const lastProposed = state.nextSlot - 1
      if (state.role !== 'leader' || lastProposed <= state.decided + alpha) return undefined
      return `${id} has decided ${state.decided}, and proposed in slot ${lastProposed}`
    },
}

/** What the papers promise, and what durability and membership changes add. */
export const multiPaxosInvariants: readonly Invariant<MultiPaxosNode>[] = [
  oneValueASlot,
  oneValuePerBallot,
  p2c,
  monotonicity,
  durableQuorum,
  promisedByQuorum,
  oneLeaderARound,
  withinAlpha,
]
