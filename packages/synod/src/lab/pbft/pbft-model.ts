import { describeModel, integer, ModelSpace, type Explorable, type Model } from '../../explorer/index.ts'
import type { View } from '../../protocols/pbft/index.ts'
import {
  initialReplica,
  replicas,
  type ExploredReplica,
  type SentMessage,
  type Value,
} from './model/explored-replica.ts'
import { Steps, type State } from './model/steps.ts'

// The model that `synod explore pbft` checks, and its properties. It is the smallest case of PBFT: four replicas and
// one sequence number, whose value is the request x, the request y, or the null request. Faulty replicas may send
// anything that they can sign, to any replica, at any time. A message that was sent can be delivered at any later time.
//
// A state's `processes` are the honest replicas, each with only a few fields. `prepared` and `decided` are null until
// the replica gets that far, and `failed` is null unless one of its assertions has failed.

export interface PbftBounds {
  /** The highest view that a replica may enter. */
  readonly views: View
  /** The number of faulty replicas. With more than one, nothing is guaranteed. */
  readonly liars: number
  /** The index of the first faulty replica. The others follow it. Replica 0 is the primary of view 0. */
  readonly liar: number
}

/** A model that runs the production class with every message that it can receive. */
export function pbftModel(bounds: PbftBounds): Model<ExploredReplica, null, SentMessage> {
  // The faulty replicas wrap around: two of them that begin at index 3 are the replicas 3 and 0.
  const distanceFromFirstLiar = (i: number): number => (i - bounds.liar + replicas.length) % replicas.length
  const faulty = replicas.filter((_, i) => distanceFromFirstLiar(i) < bounds.liars)
  const honest = replicas.filter((id) => !faulty.includes(id))
  const steps = new Steps(honest, faulty, bounds.views)

  // A bug usually lets two requests be prepared in one view before it lets two be decided, so checking for that finds
  // the bug sooner. With several faulty replicas, both are expected to happen. The check is then left out, so that the
  // search goes on to the more interesting violation, two decisions.
  const onePrepared = { kind: 'always', name: 'one request is prepared for a view', broken: twoPrepared } as const
  const earlyWarnings = bounds.liars > 1 ? [] : [onePrepared]

  return {
    initial: [{ processes: honest.map(() => initialReplica), shared: null, messages: [] }],
    names: honest,
    liars: faulty,
    actions: (state, take) => steps.all(state, take),
    // The two requests are interchangeable, so states that differ only by swapping x and y count as one. A symmetry
    // says what becomes of each part of a state. `number` gives a replica's new index, which stays the same here.
    // `process` and `message` swap x and y inside a replica and a message.
    symmetry: [
      {
        number: (process) => process,
        process: withRequestsSwapped,
        shared: (shared) => shared,
        message: withRequestsSwapped,
      },
    ],
    // An `always` property must hold in every state. A `sometimes` property must be seen in at least one.
    properties: [
      { kind: 'always', name: 'agreement', broken: disagreement },
      {
        kind: 'always',
        name: 'assertions',
        broken: ({ processes }) => processes.find(({ failed }) => failed !== null)?.failed ?? undefined,
      },
      ...earlyWarnings,
      {
        kind: 'sometimes',
        name: 'a request is decided',
        // By symmetry, it is enough to look for x.
        seen: ({ processes }) => processes.some(({ decided }) => decided === 'x'),
      },
      {
        kind: 'sometimes',
        name: 'all have decided',
        seen: ({ processes }) => processes.every(({ decided }) => decided !== null),
      },
      {
        kind: 'sometimes',
        name: 'decided in the last view',
        seen: ({ processes }) =>
          processes.some(({ decided, prepared }) => decided !== null && prepared?.view === bounds.views),
      },
    ],
  }
}

/** Returns a copy with x and y swapped. */
function withRequestsSwapped<T>(value: T): T {
  if (value === 'x') return 'y' as T
  if (value === 'y') return 'x' as T
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, withRequestsSwapped(field)])) as T
}

/** Describes two different decisions, or returns undefined. */
function disagreement({ processes }: State): string | undefined {
  const [first, second] = new Set(processes.flatMap(({ decided }) => decided ?? []))
  return second === undefined ? undefined : `${first} and ${second} are both decided`
}

/** Describes two different values that replicas have prepared in one view, or returns undefined. */
function twoPrepared({ processes }: State): string | undefined {
  const seen = new Map<View, Value>()
  for (const { prepared } of processes) {
    if (prepared === null) continue
    const other = seen.get(prepared.view) ?? prepared.value
    if (other !== prepared.value) return `${other} and ${prepared.value} are both prepared in view ${prepared.view}`
    seen.set(prepared.view, prepared.value)
  }
  return undefined
}

/** The model for `synod explore`. */
export const explorablePbft: Explorable = describeModel({
  name: 'pbft',
  description: 'PBFT with four replicas, one of them Byzantine, and one sequence number',
  bounds: {
    views: integer('Number of view changes; no replica enters a later view', 1, 0, 4),
    liars: integer('Number of Byzantine replicas; PBFT tolerates only one', 1, 0, 3),
    liar: integer('Index of the first Byzantine replica; 0 is the primary of view 0', 3, 0, 3),
  },
  space: (bounds) => new PbftSpace(bounds),
})

/** The model's state space, which also tells the user what the bounds exclude. */
class PbftSpace extends ModelSpace<ExploredReplica, null, SentMessage> {
  private readonly bounds: PbftBounds

  constructor(bounds: PbftBounds) {
    super(pbftModel(bounds))
    this.bounds = bounds
  }

  override leftOut(): readonly string[] {
    return [`what follows when somebody asks for a view after ${this.bounds.views}`]
  }
}
