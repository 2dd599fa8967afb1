// Other model checkers have published how many states they find in certain models. Finding the same numbers is a test
// of ours. This file turns each published result into a search that should reproduce it.

import { present } from '../../core/index.ts'
import { ActorSpace } from '../actors/actor-space.ts'
import type { SearchOptions } from '../search/search-run.ts'
import type { Space } from '../space.ts'
import type { Chosen } from '../explorable.ts'
import { catalogue } from './catalogue.ts'
import { bySourceAndDestination } from './register/register-system.ts'
import { singleCopyRegister } from './register/single-copy.ts'

/** A row of testdata/state-counts/counts.json: the published number of states of a model. */
export interface Published {
  readonly id: string
  readonly model: string
  readonly parameters: Readonly<Record<string, number | string>>
  /** The publisher's description of the network, with words such as `ordered`, `duplicating` and `lossy`. */
  readonly network?: string
  /** Begins with `full` if the publisher's search merged all states that differ only in node names. */
  readonly symmetry?: string
  /** The number of distinct states. */
  readonly distinct: number
  /** The number of states generated, including those that were reached more than once. */
  readonly generated?: number
  readonly depth?: number
  /** The number of states when all that differ only in node names are merged. */
  readonly canonicalOrbits?: number
  /** Set if the published count depends on the order of the search. */
  readonly orderDependent?: true
  /** Which of the numbers another program has confirmed: all, none, or those named. */
  readonly reproduced: boolean | string
}

/** Published names of models that have another name here. */
const names: Readonly<Record<string, string>> = {
  'single-decree-paxos-register': 'paxos-register',
  'srikanth-toueg-broadcast': 'srikanth-toueg',
  'srikanth-toueg-broadcast-no-initial': 'srikanth-toueg',
}

/** Returns a row's state space, and the search options that its publisher used. */
export function publishedSpace(row: Published): { readonly space: Space; readonly options: SearchOptions } {
  // The model checker Stateright published this count for a search that stops early (`stop: 'together'`). It stops at
  // the first state that both violates the invariants (`always` properties) and reaches the goals (`sometimes`
  // properties). How many states it has seen by then depends on the order in which it tries deliveries.
  if (row.id === 'stateright-single-copy-2c2s') {
    const system = { ...singleCopyRegister({ clients: 2, servers: 2 }), deliveryOrder: bySourceAndDestination }
    return { space: new ActorSpace(system), options: { stop: 'together' } }
  }

  const name = names[row.model] ?? row.model
  const model = present(
    catalogue.find((explorable) => explorable.name === name),
    `the catalogue has ${name}`,
  )
  return { space: model.space(chosenBy(row)), options: { stop: 'never' } }
}

/**
 * Translates a row's parameters to _bounds_, the numbers that configure a model in our catalogue. A bound that is
 * a switch is 1 or 0. This covers all models at once. A parameter that the row lacks becomes NaN, which does no
 * harm, because each model reads only its own bounds.
 */
function chosenBy({ model, parameters, network = '', symmetry = 'none' }: Published): Chosen {
  const integer = (name: string): number => Number(parameters[name])
  // Some rows give the ballots as a range, such as `0..2`. The others have the parameter `maxBallot`.
  const endOfBallotRange = String(parameters['ballots'] ?? '').split('..')[1]
  return {
    clients: integer('clients'),
    servers: integer('servers'),
    ordered: network.startsWith('ordered') ? 1 : 0,
    managers: integer('resourceManagers'),
    acceptors: integer('acceptors'),
    values: integer('values'),
    replicas: integer('replicas'),
    writes: integer('writes'),
    reads: integer('reads'),
    participants: integer('n'),
    faults: integer('t'),
    liars: integer('f'),
    // In the variant "no initial", the sender sends nothing.
    broadcast: model.endsWith('-no-initial') ? 0 : 1,
    'max-ballot': endOfBallotRange === undefined ? integer('maxBallot') : Number(endOfBallotRange),
    'max-count': integer('maxNat'),
    duplicating: network.includes('unordered duplicating') ? 1 : 0,
    lossy: network.includes('lossy') ? 1 : 0,
    symmetry: symmetry.startsWith('full') ? 1 : 0,
  }
}
