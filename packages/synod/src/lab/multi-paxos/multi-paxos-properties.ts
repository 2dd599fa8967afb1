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

type MultiPaxosSituation = Situation<MultiPaxosState, EnginePast>

/** This invariant compares the states of one member before and after an event. */
const stepwise = 'monotonicity'

/** These invariants demand that a quorum has something on disk. */
const countingDisks: ReadonlySet<string> = new Set(['durable quorum', 'promised by a quorum'])

/** Properties between the states before and after an event. */
export function multiPaxosSteps(alpha: number): StepProperty<MultiPaxosState>[] {
  return invariants(alpha)
    .filter(({ name }) => name === stepwise)
    .map(betweenTwo<MultiPaxosState>)
}

/** Invariants and reachability properties. */
export function multiPaxosProperties(alpha: number): SystemProperty<MultiPaxosState, Message, EnginePast>[] {
  return [
    { kind: 'always', name: 'one leader a round, one value a slot', brokenHistory: violationOf('safety') },
    { kind: 'always', name: 'reads are linearizable', brokenHistory: violationOf('reads') },
    ...invariants(alpha)
      .filter(({ name }) => name !== stepwise)
      .map((invariant) => inOneSituation<MultiPaxosState, EnginePast>(invariant))
      .map((property) => (countingDisks.has(property.name) ? onEitherDisk(property) : property)),
    { kind: 'sometimes', name: 'a leader', seen: anyNode(({ role }) => role === 'leader') },
    { kind: 'sometimes', name: 'a slot is decided', seen: anyNode(({ decided }) => decided > 0) },
    { kind: 'sometimes', name: 'a command is decided', seen: ({ history }) => says(history, 'command') },
    { kind: 'sometimes', name: 'leaders of two ballots', seen: twoLeaders },
    {
      kind: 'sometimes',
      name: 'a later slot is accepted first',
      seen: anyNode(({ log }) => log.includes(undefined)),
    },
    { kind: 'sometimes', name: 'what an older ballot proposed is proposed again', seen: anyNode(proposesAgain) },
    { kind: 'sometimes', name: 'a hole is filled', seen: anyNode(fillsHole) },
  ]
}

function invariants(alpha: number): Invariant<Omit<MultiPaxosNode, 'alpha'>>[] {
  return multiPaxosInvariants.map((invariant) => withAlpha(invariant, alpha))
}

function withAlpha(
  { name, watch }: Invariant<MultiPaxosNode>,
  alpha: number,
): Invariant<Omit<MultiPaxosNode, 'alpha'>> {
  return {
    name,
    watch: () => {
      const look = watch()
      return (node, nodes) =>
        look(
          { ...node, alpha },
          nodes.map((other) => ({ ...other, alpha })),
        )
    },
  }
}

function says({ decided }: EnginePast, what: string): boolean {
  return Object.values(decided).some((text) => text.startsWith(what))
}

function twoLeaders({ history: { leaders } }: MultiPaxosSituation): boolean {
  return Object.keys(leaders).length > 1
}

function proposesAgain({ role, promised, log }: MultiPaxosState): boolean {
  const isOlder = (term: number): boolean => term > 0 && term < promised.round
  return role === 'leader' && log.some((one) => one?.ballot.round === promised.round && isOlder(one.value.term))
}

function fillsHole({ role, log }: MultiPaxosState): boolean {
  return role === 'leader' && log.some((one) => one?.value.term === 0)
}
