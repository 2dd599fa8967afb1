import type { Invariant } from '../../core/index.ts'
import type { Situation, StepProperty, SystemProperty } from '../../explorer/index.ts'
import {
  multiPaxosInvariants,
  type Message,
  type MultiPaxosNode,
  type MultiPaxosState,
} from '../../protocols/multi-paxos/index.ts'
import { violationOf, type EnginePast } from '../log-engine/model/engine-past.ts'
import { onEitherDisk } from '../log-engine/model/engine-properties.ts'
import { anyNode, betweenTwo, inOneSituation } from '../model-checking/properties.ts'

// The properties that `synod explore multi-paxos` checks. Most are the simulator's invariants, adapted to check either
// one global state or one step of one server. A property of the kind `always` must hold in every state. One of the kind
// `sometimes` must hold in at least one, which shows that the bounds are wide enough to be interesting.

/**
 * One global state: all servers, and a `history` of what their own states may have forgotten. The history has the
 * leader of each round (`leaders`), the value of each decided slot (`decided`), and any violation so far.
 */
type MultiPaxosSituation = Situation<MultiPaxosState, EnginePast>

/** The only invariant that compares the states of one server before and after an event. */
const stepInvariantName = 'monotonicity'

/**
 * The names of the invariants which demand that a quorum has something on disk. Damage to a disk would violate them
 * through no fault of the protocol. They are therefore wrapped in `onEitherDisk`, which also counts a damaged server
 * for what its disk held before the damage.
 */
const quorumOnDiskInvariants: ReadonlySet<string> = new Set(['durable quorum', 'promised by a quorum'])

/**
 * The properties that compare a server before and after an event. `alpha` (α) is the number of slots that a leader may
 * have open at a time.
 */
export function multiPaxosSteps(alpha: number): StepProperty<MultiPaxosState>[] {
  return invariants(alpha)
    .filter(({ name }) => name === stepInvariantName)
    .map(betweenTwo<MultiPaxosState>)
}

/** The properties that are checked on each global state. */
export function multiPaxosProperties(alpha: number): SystemProperty<MultiPaxosState, Message, EnginePast>[] {
  return [
    // The history of a state notes violations as they happen, and `violationOf` reads those of one kind.
    { kind: 'always', name: 'one leader a round, one value a slot', brokenHistory: violationOf('safety') },
    { kind: 'always', name: 'reads are linearizable', brokenHistory: violationOf('reads') },
    // `inOneSituation` turns an invariant into an `always` property.
    ...invariants(alpha)
      .filter(({ name }) => name !== stepInvariantName)
      .map((invariant) => inOneSituation<MultiPaxosState, EnginePast>(invariant))
      .map((property) => (quorumOnDiskInvariants.has(property.name) ? onEitherDisk(property) : property)),
    { kind: 'sometimes', name: 'a leader', seen: anyNode(({ role }) => role === 'leader') },
    { kind: 'sometimes', name: 'a slot is decided', seen: anyNode(({ decided }) => decided > 0) },
    { kind: 'sometimes', name: 'a command is decided', seen: ({ history }) => hasDecidedCommand(history) },
    { kind: 'sometimes', name: 'leaders of two ballots', seen: twoLeaders },
    {
      kind: 'sometimes',
      name: 'a later slot is accepted first',
      // A slot in which the server has accepted nothing is undefined. That is a _hole_ in its log.
      seen: anyNode(({ log }) => log.includes(undefined)),
    },
    { kind: 'sometimes', name: 'what an older ballot proposed is proposed again', seen: anyNode(proposesAgain) },
    { kind: 'sometimes', name: 'a hole is filled', seen: anyNode(fillsHole) },
  ]
}

function invariants(alpha: number): Invariant<Omit<MultiPaxosNode, 'alpha'>>[] {
  return multiPaxosInvariants.map((invariant) => withAlpha(invariant, alpha))
}

/** The invariants read α from each node. The model checker's nodes lack that field, so this wrapper adds it. */
function withAlpha(
  { name, watch }: Invariant<MultiPaxosNode>,
  alpha: number,
): Invariant<Omit<MultiPaxosNode, 'alpha'>> {
  return {
    name,
    watch: () => {
      const checkInvariant = watch()
      return (node, nodes) => {
        const allWithAlpha = nodes.map((other) => ({ ...other, alpha }))
        return checkInvariant({ ...node, alpha }, allWithAlpha)
      }
    },
  }
}

/** The history describes each decision as either a command or a no-op. */
function hasDecidedCommand({ decided }: EnginePast): boolean {
  return Object.values(decided).some((text) => text.startsWith('command'))
}

function twoLeaders({ history: { leaders } }: MultiPaxosSituation): boolean {
  return Object.keys(leaders).length > 1
}

/**
 * Whether a leader proposes a value of an older ballot again. Ballots are numbered by their `round`, and a leader's own
 * ballot is `promised`. A value's `term` is the round in which it was first proposed, or 0 for a no-op that fills a
 * hole.
 */
function proposesAgain({ role, promised, log }: MultiPaxosState): boolean {
  const isOlder = (term: number): boolean => term > 0 && term < promised.round
  return (
    role === 'leader' &&
    log.some((accepted) => accepted?.ballot.round === promised.round && isOlder(accepted.value.term))
  )
}

/** Whether a leader has filled a hole in the log. The no-op that does so has the term 0. */
function fillsHole({ role, log }: MultiPaxosState): boolean {
  return role === 'leader' && log.some((accepted) => accepted?.value.term === 0)
}
